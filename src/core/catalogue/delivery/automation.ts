// What Flux and Argo CD do besides deploying. Sources: the CRDs of github.com/fluxcd/image-reflector-controller,
// image-automation-controller, notification-controller and source-controller.

export const IMAGE_KINDS: readonly string[] = [
  "ImageUpdateAutomation",
  "ImagePolicy",
  "ImageRepository",
];

/** For each kind of Flux's notification-controller, what takes its place. */
export const NOTIFICATION_KINDS: ReadonlyMap<string, string> = new Map([
  ["Alert", "the stack's notifications"],
  ["Provider", "the stack's notifications, and its commit statuses"],
  ["Receiver", "Lockstep's webhooks (agent.hooks)"],
]);

export const SOURCE_KINDS: readonly string[] = [
  "GitRepository",
  "OCIRepository",
  "HelmRepository",
  "HelmChart",
  "Bucket",
];

/** The features of Argo CD that need a live Application, by the prefix of their annotations or API group. */
export const ARGO_CD_ADDONS = [
  {
    prefix: "notifications.argoproj.io",
    what: "has notification subscriptions, which stop with Argo CD; use the stack's notifications instead",
  },
  {
    prefix: "argocd-image-updater.argoproj.io",
    what: "uses Argo CD Image Updater, which stops with Argo CD; use Renovate or Flux's image controllers (children.apply) instead",
  },
] as const;

/** Keel updates live workloads under its program's name. Source: internal/policy/policy.go in github.com/keel-hq/keel. */
export const KEEL = {
  policyKey: "keel.sh/policy",
  manager: "keel",
  rule: "ownership.allow: [{ manager: keel }]",
} as const;
