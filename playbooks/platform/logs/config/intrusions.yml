<% set runbook = (cluster.components.monitoring.runbooks or docs ~ "/alerts.md") ~ "#" %>
# Each rule looks back further than its interval, so it also finds what has waited for the store during a reboot.
groups:
  - name: intrusions
    type: vlogs
    interval: 30s
    eval_delay: 0s
    eval_alignment: false
    rules:
      - alert: ExecIntoPod
        expr: |
          _time:15m {log.source="audit"} audit.resource:=pods audit.subresource:in(exec, attach) audit.code:=101 audit.stage:=ResponseStarted
          | rename audit.user as user, audit.namespace as namespace, audit.name as pod
          | stats by (user, namespace, pod) count() as times
        labels: {severity: warning, kind: intrusion}
        annotations:
          summary: "{{ $labels.user }} ran a command in {{ $labels.namespace }}/{{ $labels.pod }}."
          runbook_url: << runbook ~ "execintopod" >>

      - alert: NewAdministrator
        expr: |
          _time:15m {log.source="audit"} audit.grants:* audit.code:in(200, 201)
          | rename audit.user as user, audit.name as binding, audit.grants as grants
          | stats by (user, binding, grants) count() as times
        labels: {severity: critical, kind: intrusion}
        annotations:
          summary: "{{ $labels.user }} gave the role {{ $labels.grants }}, in all namespaces."
          runbook_url: << runbook ~ "newadministrator" >>

      - alert: RequestsDenied
        expr: |
          _time:15m {log.source="audit"} (audit.decision:=forbid audit.stage:=ResponseComplete or audit.code:=401)
          | rename audit.user as user, audit.ip as ip
          | stats by (_time:1m, user, ip) count() as times
          | filter times:>=30
          | stats by (user, ip) sum(times) as times
        labels: {severity: warning, kind: intrusion}
        annotations:
          summary: "The API denied {{ $value }} requests of {{ if $labels.user }}{{ $labels.user }}{{ else }}somebody without a valid login{{ end }} from {{ $labels.ip }}."
          runbook_url: << runbook ~ "requestsdenied" >>

      # sshd logs one of these lines for each connection that ends without a login. Since OpenSSH 9.8, it drops repeated ones.
      - alert: SshLoginsFailed
        expr: |
          _time:15m {log.source="journal"} journal.program:in(sshd, sshd-session) journal.uid:=0
          ~`^((Connection (closed|reset) by|Disconnected from|Disconnecting|(\w+: )?Connection from) (authenticating|invalid) user |drop connection .* penalty: failed authentication)`
          | rename k8s.node.name as node
          | stats by (node) count() as times
          | filter times:>=10
        labels: {severity: warning, kind: intrusion}
        annotations:
          summary: "{{ $value }} SSH logins on {{ $labels.node }} failed within 15 minutes."
          runbook_url: << runbook ~ "sshloginsfailed" >>
