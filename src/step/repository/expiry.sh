# kb_expiry FILE: prints the latest expiry date that a key claims (Unix time), or 0. Not every node has gpg. Nothing is
# verified here: the date only decides whether to download more copies.
kb_expiry() {
  if grep -q 'BEGIN PGP PUBLIC KEY BLOCK' "$1"; then
    tr -d '\r' < "$1" | sed '1,/^ *$/d; /^[=-]/,$d' | base64 -di
  else
    cat "$1"
  fi | head -c 65536 | od -An -v -tu1 | awk '
    function take(count, sum) { for (sum = 0; count-- > 0; ) sum = sum * 256 + byte[at++]; return sum }
    function size(first) {
      first = take(1)
      return first < 192 ? first : first < 255 ? (first - 192) * 256 + take(1) + 192 : take(4)
    }
    { for (i = 1; i <= NF; i++) byte[bytes++] = $i }
    END {
      # The packets of RFC 4880, 4.2: 6 is the key, and 2 a signature.
      for (at = 0; at < bytes && byte[at] >= 128; at = end) {
        head = take(1)
        tag = head < 192 ? int(head / 4) % 16 : head % 64
        end = head < 192 ? take(2 ^ (head % 4)) : size()
        end += at
        if (end > bytes || take(1) != 4) continue
        if (tag == 6) created = take(4)
        if (tag != 2 || int(take(1) / 4) != 4) continue
        # A certification. Its subpacket 9 has the lifetime of the key. The key of Kubernetes also has one by another key,
        # without a lifetime.
        at += 2
        last = take(2)
        last += at
        for (lifetime = 0; at < last; at = after) {
          after = size()
          after += at
          if (take(1) % 128 == 9) lifetime = take(4)
        }
        if (lifetime && created + lifetime > latest) latest = created + lifetime
      }
      printf "%.0f\n", latest
    }'
}
