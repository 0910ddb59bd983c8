import { setTimeout as delay } from "node:timers/promises";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import { KubeClient, KubeError } from "../../support/cluster/kube-client.ts";
import type { ControlPlane } from "../../support/real/start-control-plane.ts";

export const AGENT = { namespace: "lockstep-system", account: "lockstep" };

/** The shortest life that Kubernetes gives a token. */
const TOKEN_SECONDS = 600;
const OUTAGE_MAX_MS = 120_000;

/** The administrator's view of the cluster. Its requests wait for an API server that is restarting. */
export class Cluster {
  readonly plane: ControlPlane;
  readonly #admin: KubeClient;

  constructor(plane: ControlPlane) {
    this.plane = plane;
    this.#admin = new KubeClient(plane.address, "kubectl-edit/1");
  }

  /** Repeats an idempotent request until the server accepts or rejects it. */
  async send<Result>(request: (admin: KubeClient) => Promise<Result>): Promise<Result> {
    const deadlineMs = Date.now() + OUTAGE_MAX_MS;
    for (;;) {
      try {
        return await request(this.#admin);
      } catch (error) {
        const isRejected = error instanceof KubeError && error.status < 500;
        if (isRejected || Date.now() > deadlineMs) throw error;
        await delay(500);
      }
    }
  }

  async apply(object: JsonObject): Promise<void> {
    await this.send(async (admin) =>
      admin.apply(object, { fieldManager: "administrator", force: true }),
    );
  }

  /** A token of the agent's account. It is bound to a new pod, whose name the audit log then shows. */
  async issueToken(pod: string): Promise<string> {
    const { namespace, account } = AGENT;
    const boundObjectRef = { apiVersion: "v1", kind: "Pod", name: pod };
    await this.apply({
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: pod, namespace },
      spec: {
        serviceAccountName: account,
        // The pod stays unscheduled, so that deleting it skips the grace period and revokes the token.
        schedulerName: "none",
        containers: [{ name: "lockstep", image: "lockstep" }],
      },
    });
    return this.send(async (admin) => {
      const { body } = await admin.request({
        method: "POST",
        path: `/api/v1/namespaces/${namespace}/serviceaccounts/${account}/token`,
        body: { spec: { expirationSeconds: TOKEN_SECONDS, boundObjectRef } },
      });
      const token = textAt(body, "status", "token");
      if (token === undefined) throw new Error(`no token: ${textAt(body, "message")}`);
      return token;
    });
  }

  /** The API server may accept the pod's token for ten more seconds, from its cache. */
  async revokeToken(pod: string): Promise<void> {
    const address = { apiVersion: "v1", kind: "Pod", namespace: AGENT.namespace, name: pod };
    await this.send(async (admin) => admin.delete(address));
  }

  async close(): Promise<void> {
    await this.#admin.close();
    await this.plane.stop();
  }
}
