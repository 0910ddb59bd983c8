import { execFileSync } from "node:child_process";
import { ENVIRONMENT } from "../support/real/environment.ts";
import { installPrograms } from "../support/real/programs.ts";
import { findEngine, IMAGE, PULL_IF_MISSING } from "./container.ts";

const BUILD_TIMEOUT_MS = 3_600_000;

/** Installs the programs that the tests need, and builds the image unless one is given. */
export function setup(): void {
  const engine = findEngine();
  const missing = installPrograms([
    "age-keygen",
    "etcd",
    "helm",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kubectl",
    "kwok",
    "sops",
  ]);
  if (missing.length > 0) throw new Error(`The image tests cannot run:\n- ${missing.join("\n- ")}`);
  if (ENVIRONMENT.image !== undefined) return;
  const flags = engine === "buildah" ? [PULL_IF_MISSING] : [];
  execFileSync(engine, ["build", ...flags, "--tag", IMAGE, "."], {
    stdio: "inherit",
    timeout: BUILD_TIMEOUT_MS,
  });
}
