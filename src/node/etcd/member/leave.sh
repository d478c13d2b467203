# Leaves etcd, and stops the service with the generated function kb_end. All members must be healthy, so that the
# remaining ones keep their quorum.
kb_mine=$(kb_members | kb_own) || kb_mine=
if [ -n "$kb_mine" ]; then
  kb_settle || exit 1
  kb_remove "$kb_mine" || exit 1
fi
kb_new_aside
kb_end
