import { talkWithKubectl } from "../support/kubectl/talk-with-kubectl.ts";

talkWithKubectl("writes");
