apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: widgets.talks.example.com
spec:
  group: talks.example.com
  scope: Namespaced
  names: { plural: widgets, singular: widget, kind: Widget, shortNames: [wd], categories: [parts] }
  versions:
    - name: v1
      served: true
      storage: true
      subresources:
        status: {}
        scale: { specReplicasPath: .spec.count, statusReplicasPath: .status.count }
      additionalPrinterColumns:
        - { name: Color, type: string, jsonPath: .spec.color }
        - { name: Count, type: integer, jsonPath: .spec.count }
        - { name: Note, type: string, jsonPath: .spec.note, priority: 1 }
        - { name: Age, type: date, jsonPath: .metadata.creationTimestamp }
      schema:
        openAPIV3Schema:
          description: A part that a machine is made of.
          type: object
          required: [spec]
          properties:
            spec:
              description: What is wanted.
              type: object
              required: [color]
              properties:
                color:
                  description: One of three.
                  type: string
                  enum: [red, green, blue]
                count: { type: integer, minimum: 0, maximum: 9, default: 1 }
                note: { type: string }
                sizes: { type: array, items: { type: integer } }
            status:
              type: object
              x-kubernetes-preserve-unknown-fields: true
