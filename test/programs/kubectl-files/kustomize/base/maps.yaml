apiVersion: v1
kind: ConfigMap
metadata: { name: plain }
data: { a: "1" }
