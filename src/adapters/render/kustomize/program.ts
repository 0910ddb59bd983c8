import { basename } from "node:path";
import type { Program } from "../process/program.ts";

export const KUSTOMIZE: Program = {
  names: ["kustomize", "kubectl"],
  installUrl: "https://kubectl.docs.kubernetes.io/installation/kustomize/",
};

/** The subcommand that builds a folder, for the program that was found. */
export function buildCommandOf(program: string): string {
  return basename(program) === "kubectl" ? "kustomize" : "build";
}
