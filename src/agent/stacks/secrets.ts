import { KnownSecrets } from "../../core/manifests/inputs/known-secrets.ts";
import type { StackSecrets } from "../../core/manifests/inputs/secret-values.ts";
import { WithheldQuotes } from "../../core/manifests/inputs/withheld-quotes.ts";
import type { Manifest } from "../../core/manifests/manifest.ts";
import { memoizeScan } from "../../core/model/base/memoize.ts";
import { kindKey } from "../../core/model/object/object-id.ts";
import type { ResourceWatch } from "../../ports/cluster-port.ts";
import { kindKeyOf } from "../runtime/selections.ts";
import type { StackSetup } from "../runtime/setup.ts";

/** The places in which a stack has secret values. */
export interface SecretSources {
  /** Decrypted values, and variables from Secrets. */
  readonly values: ReadonlySet<string>;
  readonly manifests: readonly Manifest[] | undefined;
  readonly watches: readonly ResourceWatch[];
}

/** Collects the secret values of the stacks in one process, from what they hold in memory. */
export class SecretCollector {
  readonly knownSecrets = new KnownSecrets();
  readonly #secretsOf = memoizeScan((manifests: readonly Manifest[]) =>
    manifests.filter(({ id }) => kindKey(id) === "Secret"),
  );

  /** What is masked in a stack's output, besides its own secret values. */
  sharedWith({ config, credentials }: StackSetup): StackSecrets {
    return {
      known: this.knownSecrets,
      credentials: credentials.known,
      stack: config.name,
      quotes: new WithheldQuotes(),
    };
  }

  collect(stack: string, { values, manifests, watches }: SecretSources): void {
    this.knownSecrets.addValues(stack, values);
    for (const { body } of manifests === undefined ? [] : this.#secretsOf(manifests)) {
      this.knownSecrets.addSecret(stack, body);
    }
    for (const watch of watches) {
      if (kindKeyOf(watch.selection) !== "Secret") continue;
      for (const secret of watch.state().objects.values()) {
        this.knownSecrets.addSecret(stack, secret);
      }
    }
  }
}
