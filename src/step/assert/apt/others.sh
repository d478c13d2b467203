# Prints what others have put in the way of Kubernetes' packages: `program PATH`, and `source FILE:LINE`.
for kb_name in kubeadm kubelet containerd; do
  for kb_path in "/usr/local/sbin/$kb_name" "/usr/local/bin/$kb_name"; do
    if [ -x "$kb_path" ] && [ "$(readlink -f "$kb_path")" != "/usr/bin/$kb_name" ]; then echo "program $kb_path"; fi
  done
done
grep -sHE '^[^#]*/stable(:|%3[aA])/v1' /etc/apt/sources.list /etc/apt/sources.list.d/*.list | sed 's/^/source /'
# In this format, an entry is a paragraph.
for kb_path in /etc/apt/sources.list.d/*.sources; do
  [ -f "$kb_path" ] || continue
  sed '/^#/d' "$kb_path" | awk -v RS= -v file="$kb_path" \
    '{ gsub(/\n/, " ") } /\/stable(:|%3[aA])\/v1/ && tolower($0) !~ /enabled: *(no|false)/ { print "source " file ":" $0 }'
done
