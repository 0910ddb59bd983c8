/**
 * The kinds whose earlier versions may be unable to read the data of a later one, with the fields that
 * choose the version. Unless a source is given, a field is the `version.declared` of the kind's integration.
 */
export const DATA_VERSION_FIELDS: ReadonlyMap<string, readonly string[]> = new Map([
  ["CephCluster.ceph.rook.io", ["spec.cephVersion.image"]],
  // https://github.com/cloudnative-pg/cloudnative-pg/blob/HEAD/api/v1/cluster_types.go
  ["Cluster.postgresql.cnpg.io", ["spec.imageName", "spec.imageCatalogRef.major"]],
  // https://github.com/cloudnative-pg/cloudnative-pg/blob/HEAD/api/v1/imagecatalog_types.go
  ["ClusterImageCatalog.postgresql.cnpg.io", ["spec.images[].image"]],
  ["ImageCatalog.postgresql.cnpg.io", ["spec.images[].image"]],
  ["Elasticsearch.elasticsearch.k8s.elastic.co", ["spec.version"]],
  // These two keep their data in Elasticsearch. Elastic's data shippers have none, and may lag behind it.
  // https://elastic.co/guide/en/kibana/current/upgrade-migrations-rolling-back.html
  ["EnterpriseSearch.enterprisesearch.k8s.elastic.co", ["spec.version"]],
  ["Kibana.kibana.k8s.elastic.co", ["spec.version"]],
  ["Kafka.kafka.strimzi.io", ["spec.kafka.version"]],
  ["MariaDB.k8s.mariadb.com", ["spec.image"]],
  ["PerconaServerMongoDB.psmdb.percona.com", ["spec.image"]],
  ["PerconaXtraDBCluster.pxc.percona.com", ["spec.pxc.image"]],
  ["postgresql.acid.zalan.do", ["spec.postgresql.version"]],
  ["RabbitmqCluster.rabbitmq.com", ["spec.image"]],
]);
