import { join } from "node:path";
import { textAt } from "../../../src/core/model/object/json.ts";
import { KubeClient } from "../cluster/kube-client.ts";
import type { ChildProgram, ChildPrograms } from "./child-programs.ts";
import { addressOf, type ControlPlanePlan } from "./control-plane-plan.ts";
import { KUBERNETES_RELEASE, minorOf } from "./kubernetes-version.ts";
import { programPath } from "./programs.ts";
import { untilReady } from "./until-ready.ts";

/** MutatingAdmissionPolicy is off by default while it is beta. */
const BETA_POLICY_FLAGS = [
  "--feature-gates=MutatingAdmissionPolicy=true",
  "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
];

/**
 * Runs kube-apiserver, which tests can restart while the rest of the control plane keeps running.
 */
export class ApiServer {
  readonly #plan: ControlPlanePlan;
  readonly #programs: ChildPrograms;
  readonly #auditPolicy: string;
  #program: ChildProgram | undefined;

  constructor(
    plan: ControlPlanePlan,
    programs: ChildPrograms,
    auditPolicy = join(import.meta.dirname, "audit-policy.yaml"),
  ) {
    this.#auditPolicy = auditPolicy;
    this.#plan = plan;
    this.#programs = programs;
  }

  /** Starts the server and waits for `/readyz`. */
  async start(): Promise<void> {
    const program = this.#programs.start(
      "kube-apiserver",
      programPath("kube-apiserver"),
      this.#args(),
    );
    this.#program = program;
    await untilReady(program, async () => this.#isReady());
    await this.#requireSelectedVersion();
  }

  async stop(): Promise<void> {
    await this.#program?.stop();
  }

  async #isReady(): Promise<boolean> {
    return (await this.#get("/readyz")).status === 200;
  }

  /** Throws if the server has another minor version, as one that was found on the PATH may. */
  async #requireSelectedVersion(): Promise<void> {
    const version = textAt((await this.#get("/version")).body, "gitVersion") ?? "";
    if (minorOf(version) === minorOf(KUBERNETES_RELEASE)) return;
    throw new Error(
      `kube-apiserver is ${version}, not ${KUBERNETES_RELEASE}. Set LOCKSTEP_TEST_KUBERNETES, or run: npm run test:setup`,
    );
  }

  async #get(path: string): ReturnType<KubeClient["request"]> {
    const client = new KubeClient(await addressOf(this.#plan));
    try {
      return await client.request({ method: "GET", path });
    } finally {
      await client.close();
    }
  }

  #args(): string[] {
    const { folder, etcdUrl, apiPort, auditLog } = this.#plan;
    const hasBetaPolicies = [34, 35].includes(minorOf(KUBERNETES_RELEASE));
    return [
      `--etcd-servers=${etcdUrl}`,
      "--bind-address=127.0.0.1",
      `--secure-port=${apiPort}`,
      // Without these files, the server generates a chain of two RSA certificates, which makes each
      // TLS handshake much slower.
      `--tls-cert-file=${join(folder, "ca.pem")}`,
      `--tls-private-key-file=${join(folder, "key.pem")}`,
      "--service-account-issuer=https://kubernetes.default.svc",
      `--service-account-key-file=${join(folder, "service-account.pub")}`,
      `--service-account-signing-key-file=${join(folder, "service-account.key")}`,
      `--token-auth-file=${join(folder, "tokens.csv")}`,
      "--authorization-mode=RBAC",
      "--service-cluster-ip-range=10.0.0.0/24",
      `--audit-policy-file=${this.#auditPolicy}`,
      `--audit-log-path=${auditLog}`,
      // In blocking mode, a request is in the log before its response arrives. The large size
      // limit prevents log rotation.
      "--audit-log-mode=blocking",
      "--audit-log-maxsize=100000",
      ...(hasBetaPolicies ? BETA_POLICY_FLAGS : []),
      // A test's burst of requests must not be throttled.
      "--enable-priority-and-fairness=false",
      "--max-requests-inflight=2000",
      "--max-mutating-requests-inflight=1000",
    ];
  }
}
