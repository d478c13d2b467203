<% if registries %>
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kbootstrap-registries
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [pods, pods/ephemeralcontainers]
      # So that `kubectl apply` fails, and not only a controller.
      - apiGroups: [apps, batch]
        apiVersions: [v1]
        operations: [CREATE, UPDATE]
        resources: [cronjobs, daemonsets, deployments, jobs, statefulsets]
  matchConditions:
    # Repairs must work whatever the list says.
    - name: not-of-kbootstrap
      expression: >-
        !request.namespace.startsWith('kube-') && !request.namespace.startsWith('kbootstrap-') &&
        !(request.namespace in << ["argocd", "metallb-system"] + cluster.network_namespaces + (exempt or []) >>)
  variables:
    <% for name, of in [("after", "object"), ("before", "oldObject")] %>
    - name: << name ~ "Spec" >>
      expression: << "[" ~ of ~ "].map(it, it.kind == 'Pod' ? it.spec : it.kind == 'CronJob' ? it.spec.jobTemplate.spec.template.spec : it.spec.template.spec)[0]" >>
    - name: << name >>
      expression: << ("(SPEC.containers + SPEC.?initContainers.orValue([]) + SPEC.?ephemeralContainers.orValue([])).map(it, it.?image.orValue('')) + "
        ~ "SPEC.?volumes.orValue([]).filter(it, has(it.image)).map(it, it.image.?reference.orValue(''))") | replace("SPEC", "variables." ~ name ~ "Spec") >>
    <% endfor %>
    # An object that has such an image already can still be scaled, labelled and deleted.
    - name: added
      expression: variables.after.filter(it, request.operation == 'CREATE' || !(it in variables.before))
    - name: full
      expression: >-
        variables.added.map(it, !it.contains('/') ? 'docker.io/library/' + it :
        it.matches('^([^/]*[.:][^/]*|localhost)/') ? it : 'docker.io/' + it)
    # After a host alone, a colon would begin another port.
    - name: refused
      expression: >-
        variables.full.filter(it, !<< registries >>.exists(allowed, it.startsWith(allowed + '/') ||
        allowed.contains('/') && (it == allowed || it.startsWith(allowed + ':') || it.startsWith(allowed + '@'))))
  validations:
    - expression: size(variables.refused) == 0
      reason: Forbidden
      messageExpression: >-
        'the image ' + variables.refused[0] + ' is not from an allowed registry: ' + << registries | join(", ") >>
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kbootstrap-registries
spec:
  policyName: kbootstrap-registries
  validationActions: << ["Deny"] if enforce else ["Audit", "Warn"] >>
<% endif %>
