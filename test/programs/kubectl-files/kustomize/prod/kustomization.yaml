resources: [../base]
namePrefix: prod-
patches:
  - target: { kind: ConfigMap, name: plain }
    patch: |-
      - { op: replace, path: /data/a, value: "2" }
