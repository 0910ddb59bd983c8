import { basename } from "node:path";
import type { Cluster, PodAddress } from "./cluster.ts";
import type { Files } from "./git-server.ts";

const ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount";

const KUBECONFIG = {
  apiVersion: "v1",
  kind: "Config",
  "current-context": "test",
  contexts: [{ name: "test", context: { cluster: "test", user: "test" } }],
  clusters: [
    { name: "test", cluster: { server: "SERVER", "certificate-authority": `${ACCOUNT}/ca.crt` } },
  ],
  users: [{ name: "test", user: { tokenFile: `${ACCOUNT}/token` } }],
};

/** Writes the file `kubeconfig`, for the pod's own ServiceAccount. */
const WRITE_KUBECONFIG = `echo '${JSON.stringify(KUBECONFIG)}' |
  sed "s|SERVER|https://$KUBERNETES_SERVICE_HOST:$KUBERNETES_SERVICE_PORT|" >kubeconfig`;

/** What a person has at hand to install the agent. */
export interface Setup {
  /** Includes `agent.config.yaml`. */
  readonly files: Files;
  readonly env: Readonly<Record<string, string>>;
}

/**
 * Runs `lockstep install` of an image, in a pod that stands for an administrator's machine. Only there
 * does the Git server have the address that the agent will use. Returns the chart's values, and the
 * content of the Secret that the command asks for.
 */
export async function runInstall(cluster: Cluster, pod: PodAddress, image: string, setup: Setup) {
  const env = Object.entries(setup.env).map(([name, value]) => ({ name, value }));
  const container = { image, command: ["sleep", "600"], workingDir: "/work", env };
  await cluster.startPod(pod, container, { serviceAccountName: "admin" });
  const script = [
    "umask 077",
    ...Object.entries(setup.files).map(
      ([name, text]) => `cat >${name} <<'END'\n${text.trim()}\nEND`,
    ),
    WRITE_KUBECONFIG,
    `KUBECONFIG=kubeconfig node /app/dist/main.js install --image ${image} -o helm-values 2>notes ||
      { cat notes >&2; exit 1; }`,
  ];
  const values = await cluster.shell(pod, "sh -e", script.join("\n"));
  const notes = await cluster.shell(pod, "cat notes");
  await cluster.api.delete({ apiVersion: "v1", kind: "Pod", ...pod });
  const keys = [...notes.matchAll(/--from-(literal|file)=([^=]+)=(\S+)/g)];
  const credentials = keys.map(([, kind, key = "", path = ""]): [string, string] => [
    key,
    (kind === "file" ? setup.files[basename(path)] : setup.env[key]) ?? "",
  ]);
  return { values, credentials: Object.fromEntries(credentials) };
}

/** Starts the machine of an administrator who has only a kubeconfig. Returns a function that runs `lockstep` there. */
export async function startOnCall(cluster: Cluster, pod: PodAddress, image: string) {
  const container = { image, command: ["sleep", "3600"], workingDir: "/work" };
  await cluster.startPod(pod, container, { serviceAccountName: "admin" });
  await cluster.shell(pod, `umask 077; ${WRITE_KUBECONFIG}`);
  return async (args: string) => {
    const script = `KUBECONFIG=kubeconfig node /app/dist/main.js ${args} 2>&1 && echo 0 || echo $?`;
    const lines = (await cluster.shell(pod, script)).trim().split("\n");
    return { code: Number(lines.at(-1)), output: lines.slice(0, -1).join("\n") };
  };
}
