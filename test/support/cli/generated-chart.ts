import { objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { admin } from "../cluster/real-cluster.ts";
import type { Files } from "../git/git-repository.ts";
import { pathWith } from "../real/programs.ts";
import { lockstep } from "./run-lockstep.ts";
import type { Workspace } from "./workspace.ts";

/** Templates in which `V` is the value `host`, and `R` a random string. */
const FOLLOWING = [
  "https://V/R/v1",
  "https://hooks.test/R/V",
  "V-{{ randAlphaNum 8 | lower }}",
  "{{ uuidv4 }}.V",
  's3://V/{{ now | date "2006-01-02-150405" }}',
  "jdbc:postgresql://V:5432/shop?user=app&password=R&ssl=true",
  '{"cookie":"R","host":"V","signing":"R"}',
  "{{ randInt 0 60 }} V",
  "amqp://V:R@queue.test",
  "postgres://app:R@V:5432/shop",
  "R",
  ...Array.from({ length: 30 }, () => "{{ randInt 0 2 }}"),
];

export function secretTemplate(name: string, fields: readonly string[]): string {
  const lines = fields.map((text, index) => {
    const template = text
      .replace(/\bV\b/g, "{{ .Values.host }}")
      .replace(/\bR\b/g, "{{ randAlphaNum 16 }}");
    return `  f${index}: '${template}'\n`;
  });
  return `apiVersion: v1\nkind: Secret\nmetadata: { name: ${name} }\nstringData:\n${lines.join("")}`;
}

/** A chart whose Secret `app` mixes the value `host` with random values, and a hook and a pod that use it. */
export const GENERATED_CHART: Files = {
  "Chart.yaml": "apiVersion: v2\nname: shop\nversion: 1.0.0\n",
  "values.yaml": "host: old.example",
  "templates/app.yaml": secretTemplate("app", FOLLOWING),
  "templates/users.yaml": `apiVersion: batch/v1
kind: Job
metadata:
  name: migrate
  annotations: { helm.sh/hook: "post-install,post-upgrade", helm.sh/hook-delete-policy: hook-succeeded }
spec:
  template:
    spec:
      restartPolicy: Never
      containers: [{ name: job, image: "job:1.0.0", args: ["run/{{ randAlpha 8 }}"] }]
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  selector: { matchLabels: { app: web } }
  template:
    metadata:
      labels: { app: web }
      annotations: { checksum/app: {{ include "shop/templates/app.yaml" . | sha256sum | quote }} }
    spec:
      containers: [{ name: web, image: "web:1.0.0", envFrom: [{ secretRef: { name: app } }] }]
`,
};

/** Runs a command with Helm on the `PATH`. */
export async function runWithHelm({ folder }: Workspace, line: string) {
  const { code, stdout, stderr } = await lockstep(line.split(" "), {
    folder,
    env: { PATH: pathWith("helm") },
  });
  return { code, output: stdout + stderr };
}

/** The decoded data of a Secret, as JSON. */
export async function readSecretText({ namespace }: Workspace, name = "app"): Promise<string> {
  const data =
    objectAt(await admin().get({ apiVersion: "v1", kind: "Secret", namespace, name }), "data") ??
    {};
  return JSON.stringify(Object.keys(data).map((key) => [key, atob(textAt(data, key) ?? "")]));
}
