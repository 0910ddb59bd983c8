import { WITHHELD } from "../../model/base/credential-names.ts";
import { KnownSecrets } from "./known-secrets.ts";

/** It may be a word of any sentence, so it is withheld only where a message puts it in quotes. */
const PLAIN_WORD = /^[A-Za-z][a-z]{0,12}\.?$/;

const QUOTED_MAX = 1000;

/** Removes withheld values from messages. A server, a kubelet or an operator often quotes what it rejects. */
export class WithheldQuotes {
  #texts: ReadonlySet<string> = new Set();
  #known: KnownSecrets | undefined;
  /** The texts that a message has quoted, newest last. An error outlasts the edit that it quotes. */
  #quoted: readonly string[] = [];

  /** @param present All that is withheld at present. */
  replace(present: ReadonlySet<string>): void {
    const texts = new Set([...present, ...this.#quoted]);
    const isSame =
      texts.size === this.#texts.size && [...texts].every((each) => this.#texts.has(each));
    if (isSame) return;
    const forms = [...texts].flatMap((each) =>
      PLAIN_WORD.test(each) ? [`"${each}"`, `'${each}'`] : each,
    );
    this.#texts = texts;
    this.#known = new KnownSecrets();
    this.#known.addValues("", new Set(forms));
  }

  mask(message: string): string {
    const masked = this.#known?.maskMessage(message, WITHHELD) ?? message;
    if (masked !== message) {
      const found = [...this.#texts].filter((each) => message.includes(each));
      this.#quoted = [...new Set([...this.#quoted, ...found])].slice(-QUOTED_MAX);
    }
    return masked;
  }
}
