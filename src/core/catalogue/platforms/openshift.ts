import type { Integration } from "../schema/integration.ts";

export const OPENSHIFT: Integration = {
  name: "OpenShift",
  sources: [
    "https://github.com/openshift/api/blob/HEAD/security/v1/consts.go",
    "https://github.com/openshift/service-ca-operator/blob/HEAD/pkg/controller/api/api.go",
    "https://github.com/openshift/service-ca-operator/blob/HEAD/pkg/controller/cabundleinjector/configmap.go",
    "https://github.com/openshift/openshift-controller-manager/blob/HEAD/pkg/cmd/controller/image.go",
  ],
  ownership: {
    allow: [
      {
        manager: "*",
        kinds: ["Namespace"],
        paths: [
          "/metadata/annotations/openshift.io~1sa.scc.*",
          "/metadata/annotations/security.openshift.io~1*",
        ],
        addsOnly: true,
        reason: "the user IDs and SELinux labels of existing volumes",
      },
      {
        manager: "pod-security-admission-label-synchronization-controller",
        kinds: ["Namespace"],
        paths: ["/metadata/labels/pod-security.kubernetes.io~1*"],
        addsOnly: true,
        reason: "pod security levels that match the SCCs",
      },
      {
        manager: "openshift*",
        kinds: ["ServiceAccount"],
        paths: ["/secrets", "/imagePullSecrets", "/metadata/annotations/openshift.io~1*"],
        addsOnly: true,
        reason: "the pull secret for the internal registry",
      },
      {
        manager: "service-ca-operator",
        kinds: ["Service", "ConfigMap"],
        paths: ["/metadata/annotations/*openshift.io~1*"],
        addsOnly: true,
        reason: "the signer of a serving certificate",
      },
      {
        // Some charts list the key with an empty value.
        manager: "service-ca-operator",
        kinds: ["ConfigMap"],
        paths: ["/data/service-ca.crt"],
        annotation: "service.beta.openshift.io/inject-cabundle",
        reason: "the injected CA bundle",
      },
      {
        // A container must have an image, so Git holds a placeholder or a tag.
        manager: "openshift-controller-manager",
        kinds: ["Deployment.apps", "DaemonSet.apps", "StatefulSet.apps", "CronJob.batch"],
        paths: ["/spec/template", "/spec/jobTemplate/spec/template"].flatMap((template) => [
          `${template}/spec/containers/*/image`,
          `${template}/spec/initContainers/*/image`,
        ]),
        annotation: "image.openshift.io/triggers",
        reason: "the current image of an image stream",
      },
    ],
  },
};
