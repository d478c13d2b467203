# kb_upload FILE NAME: uploads a file to this node's folder in the S3 bucket. The limit for one file is 5 GiB. If the
# file isn't stored, the function fails and prints the reason as one line.
#
# The request is signed with AWS signature version 4. curl's own signing isn't used, because some versions on nodes
# (7.81 on Ubuntu 22.04) don't sign everything that S3 requires.
kb_upload() {
  { read -r kb_key && read -r kb_secret; } < "$kb_s3_key" || return 1
  kb_path=$kb_s3_folder/$2
  kb_date=$(date -u +%Y%m%dT%H%M%SZ)
  kb_scope=${kb_date%T*}/$kb_s3_region/s3/aws4_request
  kb_sum=$(sha256sum "$1" | cut -c 1-64)
  # Buckets with object lock refuse an upload without it.
  kb_md5=$(md5sum "$1" | cut -c 1-32 | kb_raw | base64)
  kb_headers='content-md5;host;x-amz-content-sha256;x-amz-date'
  kb_request=$(printf 'PUT\n%s\n\ncontent-md5:%s\nhost:%s\nx-amz-content-sha256:%s\nx-amz-date:%s\n\n%s\n%s' \
    "$kb_path" "$kb_md5" "$kb_s3_host" "$kb_sum" "$kb_date" "$kb_headers" "$kb_sum" | sha256sum | cut -c 1-64)

  kb_sign=$(printf %s "AWS4$kb_secret" | kb_hex)
  for kb_word in "${kb_date%T*}" "$kb_s3_region" s3 aws4_request; do
    kb_sign=$(printf %s "$kb_word" | kb_mac "$kb_sign")
  done
  kb_sign=$(printf 'AWS4-HMAC-SHA256\n%s\n%s\n%s' "$kb_date" "$kb_scope" "$kb_request" | kb_mac "$kb_sign")

  kb_account="Credential=$kb_key/$kb_scope"
  # The last line is curl's own. Above it is what the server sent, which may be anything and of any size.
  kb_answer=$(printf 'header = "%s"\n' "x-amz-date: $kb_date" "x-amz-content-sha256: $kb_sum" "Content-MD5: $kb_md5" \
    "Authorization: AWS4-HMAC-SHA256 $kb_account,SignedHeaders=$kb_headers,Signature=$kb_sign" |
    curl -q -sS --connect-timeout 20 --max-time 3000 --config - -w '\n%{http_code} %{exitcode}' -T "$1" -- \
      "$kb_s3_endpoint$kb_path" 2>&1 | tail -c 65536 | tr -c '\n -~' ' ')
  kb_result=$(printf '%s\n' "$kb_answer" | tail -n 1)
  case $kb_result in 2??' 0') return 0 ;; esac
  kb_explain_upload "${kb_result%% *}" "$(printf '%s\n' "$kb_answer" | sed '$d')"
  return 1
}

# kb_explain_upload STATUS ANSWER: prints the HTTP status, the start of the answer without XML tags, and a hint.
kb_explain_upload() {
  kb_text=$(printf %s "$2" | tr '\n' ' ' | sed -e 's/<[^>]*>/ /g' -e 's/  */ /g' -e 's/^ //' -e 's/ $//' | cut -c 1-300)
  case $1 in
    [2-9][0-9][0-9]) kb_text="HTTP status $1${kb_text:+: $kb_text}" ;;
  esac
  # AWS redirects if the endpoint is in another region than the bucket, and refuses a signature for another region.
  case $1:$2 in
    3*:* | *AuthorizationHeaderMalformed* | *IllegalLocationConstraint*)
      kb_text="$kb_text; hint: set endpoint and region under [backup.s3] to those of the bucket, then run kbootstrap up"
      ;;
  esac
  printf '%s\n' "$kb_text"
}
