import { execFile } from "node:child_process";
import { realCluster } from "../cluster/real-cluster.ts";
import { programPath } from "../real/programs.ts";

const TIMEOUT_MS = 60_000;

/** The exit code and output of `kubectl`. */
export interface KubectlResult {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/**
 * Runs kubectl against the shared control plane, with kubectl's own field managers. `editor` is the
 * shell command that `kubectl edit` runs on its file, such as `sed -i s/1/2/`.
 */
export async function kubectl(
  args: readonly string[],
  {
    kubeconfig = realCluster().kubeconfig,
    input = "",
    editor,
  }: { kubeconfig?: string; input?: string; editor?: string } = {},
): Promise<KubectlResult> {
  return new Promise((resolve, reject) => {
    const child = execFile(
      programPath("kubectl"),
      [`--kubeconfig=${kubeconfig}`, ...args],
      { timeout: TIMEOUT_MS, maxBuffer: 64 * 1024 * 1024, ...editorEnvironment(editor) },
      (error, stdout, stderr) => {
        if (error !== null && typeof error.code !== "number") reject(error);
        else resolve({ code: typeof error?.code === "number" ? error.code : 0, stdout, stderr });
      },
    );
    child.stdin?.end(input);
  });
}

function editorEnvironment(editor: string | undefined): { readonly env?: Record<string, string> } {
  if (editor === undefined) return {};
  return { env: { PATH: "/usr/local/bin:/usr/bin:/bin", HOME: "/nonexistent", EDITOR: editor } };
}
