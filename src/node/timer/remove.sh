# Stops scheduled backups and removes their files. Archives stay.
systemctl -q disable --now "$kb_timer" 2> /dev/null || :
systemctl stop "$kb_service" 2> /dev/null || :
for kb_file in $kb_files; do rm -f "$kb_file"; done
systemctl daemon-reload
systemctl reset-failed "$kb_service" 2> /dev/null || :
