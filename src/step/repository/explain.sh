# kb_is_version_3 TEXT: whether apt's output says that sqv refuses the format of a signature.
kb_is_version_3() {
  case $1 in *'Signature Packet v3 is not considered secure'*) return 0 ;; esac
  return 1
}

# kb_explain TEXT: prints the errors in apt's output, and what to do about those of sqv.
kb_explain() {
  # An indented line has the cause, which the errors don't always repeat.
  printf '%s\n' "$1" | tr -s ' ' | awk '
    /^ / { cause = substr($0, 2) }
    /^[EW]: / { errors = errors $0 "\n" }
    { all = all $0 "\n" }
    END {
      if (errors != "" && cause != "" && !index(errors, cause)) print cause
      printf "%s", (errors != "" ? errors : all)
    }'
  if kb_is_version_3 "$1"; then
    echo "apt refuses this repository's old signature format, as Debian 13 does for Kubernetes 1.30 and 1.31"
    echo 'set source = "files" in [repository], use a newer version, or allow the format: copy' \
      '/usr/share/apt/default-sequoia.config to /etc/crypto-policies/back-ends/apt-sequoia.config, and set' \
      'signature.v3 = "always" there'
  fi
  case $1 in *'No binding signature at time'*)
    echo "apt also needs the copy of the key that was current when the repository was signed: publish it as" \
      "Release.key there, or set \`key-file\` in [repository] to it"
    ;;
  esac
}
