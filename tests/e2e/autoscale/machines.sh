# machines.sh create|delete NAME: a provider with one machine. Its file in this folder stands for the bill.
case $1 in
  create) touch "machine-$2" ;;
  delete) rm -f "machine-$2" ;;
esac
if [ -e outage ]; then
  echo 'the provider has an outage' >&2
  exit 1
fi
ssh-keygen -F 10.77.0.21 -f known_hosts | sed -n 's/^[^#][^ ]* /10.77.0.21 /p'
