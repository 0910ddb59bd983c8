import { join } from "node:path";
import { type ClaimSample, RECORDING_FILES, type ResourceSample } from "../recording.ts";
import { checkClaims } from "./checks/claims.ts";
import { checkConvergence } from "./checks/convergence.ts";
import { checkDeletes } from "./checks/deletes.ts";
import { checkHistory } from "./checks/history.ts";
import { checkHooks } from "./checks/hooks.ts";
import { checkLeases } from "./checks/leases.ts";
import { checkMemory } from "./checks/memory.ts";
import { checkPasswords } from "./checks/passwords.ts";
import { checkResources } from "./checks/resources.ts";
import { checkRollbacks } from "./checks/rollbacks.ts";
import { checkSecrets } from "./checks/secrets.ts";
import { checkSkew } from "./checks/skew.ts";
import { readEvidence } from "./evidence/evidence.ts";
import { collect, readJsonLines } from "./evidence/lines.ts";
import { readLogs, readOutputs } from "./evidence/outputs.ts";
import { formatVerdict, hasFailed } from "./verdict.ts";

/**
 * Checks the recording of a soak run against the guarantees in the manual. The facts come from the
 * audit log and Git. The agent's own reports are checked against those facts, and are never
 * trusted. The judge shares no code with Lockstep.
 */
export async function judgeRecording(folder: string): Promise<{ text: string; isClean: boolean }> {
  const evidence = await readEvidence(folder);
  const claims = join(folder, RECORDING_FILES.claims);
  const resources = await collect(
    readJsonLines<ResourceSample>(join(folder, RECORDING_FILES.resources)),
  );
  const verdicts = [
    checkSkew(evidence),
    checkDeletes(evidence),
    checkPasswords(evidence),
    checkHooks(evidence),
    checkRollbacks(evidence),
    await checkHistory(evidence, readLogs(folder, evidence.journal)),
    await checkSecrets(evidence, readOutputs(folder, evidence.journal)),
    await checkClaims(evidence, readJsonLines<ClaimSample>(claims)),
    checkLeases(evidence),
    await checkConvergence(evidence, readJsonLines<ClaimSample>(claims)),
    checkResources(evidence, resources),
    checkMemory(evidence, resources),
  ];
  return {
    text: `${verdicts.map(formatVerdict).join("\n")}\n`,
    isClean: !verdicts.some(hasFailed),
  };
}
