resources: [maps.yaml]
labels:
  - pairs: { app: kustomized }
configMapGenerator:
  - name: generated
    literals: [a=1]
    options: { disableNameSuffixHash: true }
