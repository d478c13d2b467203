<% if cluster.proxy %>
- name: HTTP_PROXY
  value: << cluster.proxy.url >>
- name: HTTPS_PROXY
  value: << cluster.proxy.url >>
- name: NO_PROXY
  value: << cluster.proxy.exceptions >>
<% endif %>
