import { parseArgs } from "node:util";
import { KubeClient } from "../cluster/kube-client.ts";
import type { ClusterAddress } from "./cluster-address.ts";
import { runFakeElasticOperator } from "./fake-elastic-operator.ts";
import { installElasticCrds } from "./install-elastic-crds.ts";
import { KUBERNETES_RELEASE } from "./kubernetes-version.ts";
import { startControlPlane } from "./start-control-plane.ts";

// `npm run testbed`: runs a real control plane and a fake Elastic operator until Ctrl-C.
const ROLLOUT_MS = 3_000;

const { values: options } = parseArgs({
  options: { "no-operator": { type: "boolean", default: false } },
});

const controlPlane = await startControlPlane();
const admin = new KubeClient(controlPlane.address, "testbed/1");
await installElasticCrds(admin);
process.stdout.write(welcomeText(controlPlane.address));

const stop = new AbortController();
const interrupted = new Promise<void>((resolve) => {
  process.once("SIGINT", resolve);
  process.once("SIGTERM", resolve);
});
// The servers do not keep the event loop alive, so this timer does.
const keepAliveTimer = setInterval(() => {}, 60_000);
const operator = options["no-operator"]
  ? Promise.resolve()
  : runFakeElasticOperator(admin, { rolloutMs: ROLLOUT_MS, signal: stop.signal });
await Promise.race([interrupted, operator.then(async () => interrupted)]);
clearInterval(keepAliveTimer);
process.stdout.write("stopping\n");
stop.abort();
await operator;
await admin.close();
await controlPlane.stop();

function welcomeText({ kubeconfig, auditLog, folder }: ClusterAddress): string {
  return `
A real Kubernetes ${KUBERNETES_RELEASE} control plane runs; pods are simulated by kwok. Ctrl-C stops it.

  export KUBECONFIG=${kubeconfig}
  audit log: ${auditLog}    (the programs' own logs are beside it: ${folder}/*.log)

Try:
  kubectl create deployment web --image=web:1.0.0 --replicas=3
  kubectl set image deployment/web web=web:broken-2.0.0     # ImagePullBackOff; crash-… crash-loops
  kubectl get elasticsearch,kibana -A                       # ${
    options["no-operator"] ? "nobody writes their status" : "run their spec.version 3 s later"
  }
  annotations on a pod template: test.lockstep.dev/ready-after: 5s, /ready: never, /stops-after: 5s, /completes-after: 2s

`;
}
