# Kibana and APM Server wait until Elasticsearch reports their version.
apiVersion: elasticsearch.k8s.elastic.co/v1
kind: Elasticsearch
metadata:
  name: main
  namespace: elastic
spec:
  version: 8.19.2
  nodeSets:
    - name: default
      count: 3
