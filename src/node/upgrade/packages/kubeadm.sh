# Installs this version of the kubeadm package. It's held again afterwards, whatever happens. Expects `apt::FUNCTIONS`.
trap 'kb_mark hold kubeadm 2> /dev/null || :' EXIT
kb_twice kb_apt install --no-install-recommends --no-remove --allow-downgrades --allow-change-held-packages \
  "kubeadm=$kb_version"
kb_mark hold kubeadm
