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
    # This dry run looks for dead webhooks, which come after policies.
    - name: not-the-test-pod
      expression: >-
        !(request.dryRun && object.metadata.name == 'kbootstrap-dry-run')
  variables:
    <% for name, of in [("after", "object"), ("before", "oldObject")] %>
    - name: << name ~ "Spec" >>
      expression: << "[" ~ of ~ "].map(it, it.kind == 'Pod' ? it.spec : it.kind == 'CronJob' ? it.spec.jobTemplate.spec.template.spec : it.spec.template.spec)[0]" >>
    - name: << name >>
      expression: << ("(SPEC.containers + SPEC.?initContainers.orValue([]) + SPEC.?ephemeralContainers.orValue([])).map(it, it.?image.orValue('')) + "
        ~ "SPEC.?volumes.orValue([]).filter(it, has(it.image)).map(it, it.image.?reference.orValue(''))") | replace("SPEC", "variables." ~ name ~ "Spec") >>
    <% endfor %>
    # An object that has such an image already can still be changed and deleted. But it gets no new pods.
    - name: added
      expression: variables.after.filter(it, request.operation == 'CREATE' || !(it in variables.before))
    # As runtimes read names: `splitDockerDomain` in github.com/distribution/reference.
    - name: full
      expression: >-
        variables.added.map(it, it.startsWith('index.docker.io/') ? it.substring(size('index.')) :
        it.matches('^([^/]*[.:A-Z][^/]*|localhost)/') ? it : 'docker.io/' + it).map(it,
        it.matches('^docker[.]io/[^/]+$') ? 'docker.io/library/' + it.substring(size('docker.io/')) : it)
    # cert-manager answers challenges from a pod beside the Ingress.
    - name: listed
      expression: >-
        << registries + (["quay.io/jetstack/cert-manager-acmesolver"] if "certificates" in cluster.components else []) >>.map(it,
        (it + '/').startsWith('index.docker.io/') ? it.substring(size('index.')) : it)
    # `docker.io/NAME` can be an account or an official image.
    - name: allowed
      expression: >-
        variables.listed.filter(it, it.matches('^docker[.]io/[^/]+$')).map(it,
        'docker.io/library/' + it.substring(size('docker.io/'))) + variables.listed
    # After a host alone, a colon would begin another port.
    - name: refused
      expression: >-
        variables.full.filter(it, !variables.allowed.exists(allowed, it.startsWith(allowed + '/') ||
        allowed.contains('/') && (it == allowed || it.startsWith(allowed + ':') || it.startsWith(allowed + '@'))))
  validations:
    - expression: size(variables.refused) == 0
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
