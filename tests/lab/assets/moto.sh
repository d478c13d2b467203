# moto.sh: moto, a mock of AWS, with only the packages that its server needs for Route 53.
python3 -m pip --version > /dev/null || {
  echo 'this asset needs pip: install python3-pip, then run the same command' >&2
  exit 1
}
python3 -m pip install --quiet --no-deps --no-compile --only-binary :all: --target "$OUT/packages" \
  --requirement "$(dirname "$0")/moto/requirements.txt"
