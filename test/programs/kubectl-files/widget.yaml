apiVersion: talks.example.com/v1
kind: Widget
metadata:
  name: wheel
  labels: { app: cart }
spec:
  color: red
  sizes: [1, 2]
