# kb_with_secrets COMMAND…: runs the command for each path with old keys, certificates, Secrets or etcd data: what was
# moved aside, and the copies that upgrades and rotations made first. Encrypted backups aren't among them.
kb_with_secrets() {
  for kb_path in /var/lib/kbootstrap/* /var/lib/kbootstrap/backup/* /var/lib/kbootstrap/backup/scheduled/* \
    /var/lib/kbootstrap/backup/scheduled/.[!.]*; do
    case $kb_path in
      "$kb_identity_file" | */backup | */backup/scheduled | *"$kb_encrypted" | */lost+found) ;;
      # etcd's disk may hold other things.
      "$kb_service_data") if kb_is_disk "$kb_path"; then kb_parts "$kb_path/member" "$@"; else kb_parts "$kb_path" "$@"; fi ;;
      /var/lib/kbootstrap/aside) kb_data "$kb_path" "$@" ;;
      *) kb_parts "$kb_path" "$@" ;;
    esac
  done
}
