/** The fields that name a ConfigMap in an embedded pod template. */
export const POD_CONFIG_MAP_FIELDS = [
  "spec.**.configMap",
  "spec.**.configMapKeyRef",
  "spec.**.envFrom.configMapRef",
];

/** The fields that name a Secret in an embedded pod template. */
export const POD_SECRET_FIELDS = [
  "spec.**.secretName",
  "spec.**.sources.secret",
  "spec.**.secretKeyRef",
  "spec.**.envFrom.secretRef",
  "spec.**.imagePullSecrets[]",
];
