# Enables and starts a time daemon. A package that was just installed has usually done both, and doing it again takes seconds
# on a busy machine.
case $(systemctl is-enabled "$kb_unit" 2> /dev/null) in
  enabled) ;;
  masked*)
    systemctl -q unmask "$kb_unit"
    systemctl -q unmask --runtime "$kb_unit"
    systemctl -q enable "$kb_unit"
    ;;
  *) systemctl -q enable "$kb_unit" ;;
esac
systemctl -q is-active "$kb_unit" || systemctl start "$kb_unit"
