import type { Line } from "../../terminal/line.ts";
import { shellText } from "../../terminal/shell-quote.ts";

/** What a newcomer has before them. Paths are as they are typed in the folder of the command. */
export interface Surroundings {
  readonly kubeconfig: string;
  readonly repository: string;
  readonly pageUrl: string;
  /** Of the drift reports. */
  readonly branch: string;
  /** Path of the report for people on that branch. */
  readonly report: string;
}

/** Three things to try with the example, each with a command to copy. */
export function tryLines(surroundings: Surroundings): readonly Line[] {
  const { kubeconfig, repository, pageUrl, branch, report } = surroundings;
  const git = `git -C ${shellText(repository)}`;
  const kubectl = `kubectl --kubeconfig ${shellText(kubeconfig)}`;
  return [
    [],
    [`Everything is in sync; status page at ${pageUrl}. Try these in another terminal:`],
    [],
    ["  Edit the cluster directly. Lockstep reverts the change and reports it:"],
    command(`${kubectl} -n shop set image deployment/web web=web:9.9.9`),
    ["  Read the report:"],
    command(`${git} show ${shellText(`${branch}:${report}`)}`),
    ["  Revert the last commit to downgrade, web first. Run it again to upgrade, db first:"],
    command(`${git} revert --no-edit HEAD`),
    [],
  ];
}

function command(text: string): Line {
  return ["    ", { text, tone: "strong" }];
}
