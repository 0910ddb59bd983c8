import { talkWithKubectl } from "../../../../test/support/kubectl/talk-with-kubectl.ts";

talkWithKubectl("writes");
