apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: menus.example.com }
spec:
  group: example.com
  names: { kind: Menu, plural: menus }
  scope: Namespaced
  versions:
    - { name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }
