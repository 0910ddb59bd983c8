import { z } from "zod";
import { checkDuration } from "../../model/values/duration.ts";
import { DEFAULTS } from "../values/defaults.ts";
import {
  checkIssuerUrl,
  checkPageUrl,
  formatListen,
  type ListenAddress,
} from "../values/network.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { argoClusterConfig } from "./argocd.ts";
import { optionalFlag, section, text, wholeNumber } from "./fields.ts";

const dnsLabel = text(STRING_CHECKS.dnsLabel);
const plainString = text(STRING_CHECKS.plain);

function listenAddress(fallback: ListenAddress) {
  return text(STRING_CHECKS.listen).prefault(formatListen(fallback));
}

/** `cluster`. */
export const clusterConfig = section({
  name: dnsLabel.describe(
    "Name used in report branches and folders. A stack that was synced under another name refuses this configuration.",
  ),
  renamedFrom: z
    .array(dnsLabel)
    .optional()
    .describe("Earlier names of this cluster. Stacks that record one of them get the new name."),
  connect: z
    .enum(["embedded", "in-cluster", "kubeconfig"])
    .describe("`kubeconfig`, `in-cluster` or `embedded`."),
  kubeconfig: plainString
    .optional()
    .describe("Kubeconfig file. If unset, `$KUBECONFIG`, then `~/.kube/config`."),
  context: plainString
    .optional()
    .describe("Kubeconfig context. If unset, the one that is current at startup."),
  labels: z
    .record(z.string(), z.string())
    .optional()
    .describe("Labels for `fleet`, and for the cluster generator of an ApplicationSet."),
  annotations: z
    .record(z.string(), z.string())
    .optional()
    .describe("Annotations that the cluster generator passes on."),
  argocd: argoClusterConfig.optional(),
  embedded: section({
    listen: text(STRING_CHECKS.loopbackListen)
      .prefault("127.0.0.1:0")
      .describe("Loopback address of the embedded cluster. Port 0 picks a free port."),
    podStart: text(checkDuration("0s", "1h"))
      .prefault("1600ms")
      .describe("Startup time of a simulated pod, 0s to 1h. Other delays scale with it."),
  }).prefault({}),
});

const webhooks = section({
  listen: listenAddress(DEFAULTS.webhooks).describe(
    "Address for Git webhooks. Opened only if `agent.hooks` is set.",
  ),
  secretFile: plainString
    .optional()
    .describe("File with the secret of the Git webhook. Set this or `secretEnv`."),
  secretEnv: plainString
    .optional()
    .describe("Environment variable with the secret of the Git webhook."),
});

const oidc = section({
  issuer: text(checkIssuerUrl).describe("URL of the OpenID provider."),
  clientId: plainString.describe(
    "Client ID. Its redirect URL is `<agent.pageUrl>/login/callback`.",
  ),
  clientSecretFile: plainString
    .optional()
    .describe("File with the client secret. A public client has none."),
  clientSecretEnv: plainString.optional().describe("Environment variable with the client secret."),
  caFile: plainString.optional().describe("PEM file with more CA certificates for the provider."),
  scopes: z.array(plainString).default(["profile", "email"]).describe("Scopes besides `openid`."),
  usernameClaim: plainString.default("sub").describe("Claim with the user's name."),
  usernamePrefix: z
    .string()
    .default("oidc:")
    .describe("Prefix of the user's name in role bindings."),
  groupsClaim: plainString.default("groups").describe("Claim with the user's groups."),
  groupsPrefix: z
    .string()
    .default("oidc:")
    .describe("Prefix of the user's groups in role bindings."),
  sessionLength: text(checkDuration("1m", "24h"))
    .optional()
    .describe(
      "How long a login lasts, 1m to 24h. The user keeps their groups for that long. If unset, until the ID token expires.",
    ),
}).refine((each) => each.clientSecretFile === undefined || each.clientSecretEnv === undefined, {
  message: "has two client secrets",
  params: { expected: "clientSecretFile or clientSecretEnv" },
});

/** `agent.auth`. Even an empty section makes the page ask for a login. */
const auth = section({
  audiences: z
    .array(plainString)
    .default([])
    .describe("A Kubernetes token must have one of these audiences. If empty, the API server's."),
  oidc: oidc.optional(),
});

/** `agent`. */
export const agentConfig = section({
  name: dnsLabel.default("lockstep").describe("Field manager of all writes."),
  renamedFrom: z
    .array(plainString)
    .default([])
    .describe("Earlier agent names, whose fields are taken over."),
  namespace: dnsLabel
    .default("lockstep-system")
    .describe("Namespace of the state ConfigMaps and Leases. Created if missing."),
  workDir: plainString
    .default(".lockstep")
    .describe(
      "Directory for disposable clones and caches, and for the embedded cluster's only copy of its data.",
    ),
  page: listenAddress(DEFAULTS.page).describe("Address of the status page and `/status.json`."),
  pageUrl: text(checkPageUrl)
    .optional()
    .describe("URL at which users open the status page, for links. If unset, `agent.page`."),
  auth: auth.optional(),
  publicPage: optionalFlag.describe(
    "If `true`, `agent.page` may be beyond loopback without `agent.auth`.",
  ),
  probes: listenAddress(DEFAULTS.probes).describe(
    "Address of `/healthz`, `/readyz` and `/metrics`.",
  ),
  /** The listener for webhooks from a forge. */
  hooks: webhooks.optional(),
  concurrency: wholeNumber({ min: 1, max: 256 })
    .default(16)
    .describe("Concurrent API requests, 1 to 256."),
});
