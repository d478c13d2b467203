<% set title = '{{ .CommonLabels.cluster }}: {{ .CommonLabels.alertname }} is {{ .Status }}' %>
route:
  receiver: operators
  group_by: [alertname, cluster]
  group_wait: 20s
  group_interval: 1m
  repeat_interval: 4h
  routes:
    - matchers: [alertname = Heartbeat]
      receiver: heartbeat
      group_wait: 0s
      group_interval: 30s
      repeat_interval: 50s
    # An intrusion isn't over when its alert ends.
    - matchers: [kind = intrusion]
      receiver: intrusions
inhibit_rules:
  - source_matchers: [alertname = NodeDown]
    target_matchers: ['alertname =~ "ControlPlaneDown|MonitoringIncomplete|TargetDown"']
    equal: [node]
  - source_matchers: [alertname = DiskFull]
    target_matchers: [alertname = DiskAlmostFull]
    equal: [node, device]
  - source_matchers: [alertname = EtcdQuorumLost]
    target_matchers: [alertname = ControlPlaneDown]
receivers:
  - name: heartbeat
    <% if heartbeat_url_file %>
    webhook_configs:
      - url_file: /etc/settings/heartbeat-url-file
        send_resolved: false
        http_config:
          proxy_from_environment: true
    <% endif %>
  <% for name, send_resolved in [("operators", true), ("intrusions", false)] %>
  - name: << name >>
    <% if webhook_url_file %>
    webhook_configs:
      - url_file: /etc/settings/webhook-url-file
        send_resolved: << send_resolved >>
        http_config:
          proxy_from_environment: true
          <% if ca_file %>
          tls_config:
            ca_file: /etc/settings/ca-file
          <% endif %>
    <% endif %>
    <% if slack_url_file %>
    slack_configs:
      - api_url_file: /etc/settings/slack-url-file
        send_resolved: << send_resolved >>
        http_config:
          proxy_from_environment: true
        title: << title >>
        title_link: ""
        fallback: << title >>
        # Names come from users of the cluster. With angle brackets, they could be links or mentions.
        text: |-
          {{ range .Alerts }}{{ if eq .Status "resolved" }}Resolved: {{ end -}}
          {{ .Annotations.summary | reReplaceAll "&" "&amp;" | reReplaceAll "<" "&lt;" | reReplaceAll ">" "&gt;" }}
          {{ end }}{{ with .CommonAnnotations.runbook_url }}What to do: {{ . }}{{ end }}
    <% endif %>
    <% if email_to %>
    email_configs:
      # Alertmanager reads addresses as templates.
      - to: << email_to | replace("{", '{{ "{" }}') >>
        from: << email_from | replace("{", '{{ "{" }}') >>
        # Strict servers refuse the default, which is localhost.
        hello: << email_from | split("@") | last >>
        headers:
          Subject: << title >>
        smarthost: << smtp_server >>
        require_tls: << smtp_tls >>
        send_resolved: << send_resolved >>
        <% if smtp_user %>
        auth_username: << smtp_user >>
        auth_password_file: /etc/settings/smtp-password-file
        <% endif %>
        <% if ca_file %>
        tls_config:
          ca_file: /etc/settings/ca-file
        <% endif %>
    <% endif %>
  <% endfor %>
