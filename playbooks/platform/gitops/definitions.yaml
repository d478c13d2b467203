# The schemas are open, so Argo CD checks the fields itself. It writes `status` with the rest, not as a subresource.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: applications.argoproj.io
spec:
  group: argoproj.io
  scope: Namespaced
  names:
    kind: Application
    plural: applications
    shortNames: [app, apps]
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
      additionalPrinterColumns:
        - { name: Sync, type: string, jsonPath: .status.sync.status }
        - { name: Health, type: string, jsonPath: .status.health.status }
        - { name: Revision, type: string, jsonPath: .status.sync.revision }
        - { name: Last sync, type: string, jsonPath: .status.operationState.message }
        - { name: Problem, type: string, jsonPath: ".status.conditions[*].message" }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: appprojects.argoproj.io
spec:
  group: argoproj.io
  scope: Namespaced
  names:
    kind: AppProject
    plural: appprojects
  versions:
    - name: v1alpha1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          x-kubernetes-preserve-unknown-fields: true
