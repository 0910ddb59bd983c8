/** The fields that name a ConfigMap in an embedded pod template. */
export const POD_CONFIG_MAPS = [
  "spec.**.configMap",
  "spec.**.configMapKeyRef",
  "spec.**.envFrom.configMapRef",
];

/** The fields that name a Secret in an embedded pod template. */
export const POD_SECRETS = [
  "spec.**.secretName",
  "spec.**.sources.secret",
  "spec.**.secretKeyRef",
  "spec.**.envFrom.secretRef",
  "spec.**.imagePullSecrets[]",
];
