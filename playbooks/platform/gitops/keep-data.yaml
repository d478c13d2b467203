# Argo CD can't exempt kinds from pruning, so the API server refuses to delete them.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: kbootstrap-gitops-keeps-data
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: [""]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [namespaces, nodes, persistentvolumeclaims, persistentvolumes]
      - apiGroups: [apiextensions.k8s.io]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [customresourcedefinitions]
      - apiGroups: [snapshot.storage.k8s.io]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [volumesnapshots, volumesnapshotcontents]
      - apiGroups: [apps]
        apiVersions: ["*"]
        operations: [DELETE]
        resources: [statefulsets]
  matchConditions:
    - name: by-argo-cd
      expression: request.userInfo.username == 'system:serviceaccount:argocd:argocd'
    - name: loses-data
      expression: >-
        request.resource.resource != 'statefulsets' ||
        has(oldObject.spec.persistentVolumeClaimRetentionPolicy) &&
        oldObject.spec.persistentVolumeClaimRetentionPolicy.whenDeleted == 'Delete'
  validations:
    - expression: >-
        has(oldObject.metadata.annotations) &&
        'kbootstrap/may-delete' in oldObject.metadata.annotations &&
        oldObject.metadata.annotations['kbootstrap/may-delete'] == 'true'
      reason: Forbidden
      message: Argo CD may not delete this, because data could be lost. Restore it in Git, or delete it with kubectl
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: kbootstrap-gitops-keeps-data
spec:
  policyName: kbootstrap-gitops-keeps-data
  validationActions: [Deny]
