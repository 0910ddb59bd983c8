import { isEntryTrue } from "../../../catalogue/schema/entries.ts";
import { SECRET_PRODUCERS } from "../../../catalogue/security/secret-producers.ts";
import { kindKey } from "../../../model/object/object-id.ts";
import { heldFor } from "../../../rollout/messages/message.ts";
import { PASS } from "../rule.ts";
import { holdFor, type PruneCheck, type PruneSubject } from "./subject.ts";

/** Holds the prune of a producer whose operator would delete the Secret that a successor is to keep. */
export function checkSecretDeletion({ orphan: { ref, object } }: PruneSubject): PruneCheck {
  const { deletesSecret } = SECRET_PRODUCERS.get(kindKey(ref.id)) ?? {};
  if (deletesSecret === undefined || !isEntryTrue(deletesSecret.when, object)) return PASS;
  const { kind, name, namespace } = ref.id;
  const patch = JSON.stringify(deletesSecret.patch);
  const command = `kubectl patch ${kind.toLowerCase()} ${name} -n ${namespace} --type merge -p '${patch}'`;
  return holdFor(
    heldFor(`its operator would delete or revoke the Secret with it; run: ${command}`),
    "event",
  );
}
