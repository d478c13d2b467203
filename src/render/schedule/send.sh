# Uploads all archives that weren't uploaded yet. A failed upload isn't treated as a failed backup, because then a new
# backup would be taken every half hour and replace older ones. The next backup tries again.
: >> "$kb_folder/sent"
for kb_name in $(kb_archives); do
  if grep -qxF "$kb_name" "$kb_folder/sent"; then continue; fi
  if kb_why=$(kb_upload "$kb_folder/$kb_name" "$kb_name" 2>&1); then
    printf '%s\n' "$kb_name" >> "$kb_folder/sent"
  else
    kb_failed "$kb_name is stored on this node, but could not be uploaded to $kb_s3_endpoint: $kb_why"
    break
  fi
done
