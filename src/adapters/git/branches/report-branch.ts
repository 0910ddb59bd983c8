import { SourceError } from "../../../core/base/errors.ts";
import type { SourceConfig } from "../../../core/config/agent-config.ts";
import type { ClockPort } from "../../../ports/clock-port.ts";
import type { LedgerPort } from "../../../ports/ledger-port.ts";
import { openRemoteClone, type RepositorySurroundings } from "../remote/clone-settings.ts";
import { locateRepository } from "../remote/location.ts";
import type { Authorship } from "../signing/commit-signer.ts";
import { LocalLedger } from "./local-report-branch.ts";
import { GitLedger } from "./remote-report-branch.ts";

/**
 * The ledger branch in the source's repository. Nothing is read or requested yet.
 *
 * @throws {SourceError} `unsupported` for URLs that are not read, and when the ledger is the source branch itself.
 */
export function openLedger(
  config: SourceConfig,
  ledger: Authorship & { readonly branch: string },
  surroundings: RepositorySurroundings & { readonly clock: ClockPort },
): LedgerPort {
  const { branch } = ledger;
  if (branch === config.branch) {
    throw new SourceError(
      "unsupported",
      `cannot push reports to the source branch ${branch}; change reports.branch`,
    );
  }
  const { clock, configFolder } = surroundings;
  const location = locateRepository(config.url, configFolder);
  if (location.kind === "folder") {
    return new LocalLedger({ ...ledger, folder: location.path, clock });
  }
  const { url } = location;
  const clone = openRemoteClone(config, { url, ref: { branch } }, surroundings);
  return new GitLedger({ ...ledger, clone, clock, where: `${url} ${branch}` });
}
