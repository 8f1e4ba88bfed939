/** `keelson platform install`: check the nodes, confirm a plan and install Kubernetes on them. */
import { platformFlags, withAnswersFile } from '../../servers/index.ts'
import { defineVerb, text, toggle, type Verb } from '../../verb/index.ts'
import { loginFlags } from '../cluster/lifecycle/index.ts'
import { setUpPlatform } from './set-up.ts'

const NEXT_STEPS = `Kubernetes is ready. Next:
  keelson tenant create shop
  keelson tenant kubeconfig create shop >shop.conf
`

/** `platform install`. */
export const install: Verb = defineVerb({
  name: 'install',
  summary: 'install Kubernetes and the Kubernetes layer on all nodes over SSH',
  description:
    'Experimental: it has run only in containers. ' +
    'Checks all nodes, shows a plan and asks before it changes anything. Sets up ' +
    'containerd, a second etcd, kubeadm, the pod network, the CSI driver, Flux and the PostgreSQL ' +
    'operator. Repeat the command to resume it, to change --domain or --addresses, or to replace ' +
    'a control plane node. --timeout applies to each wait.',
  flags: {
    file: text('file', 'YAML file with flags as keys', { short: 'f', complete: 'file' }),
    ...platformFlags,
    yes: toggle('apply the plan without asking'),
    ...loginFlags,
  },
  examples: [
    'platform install --domain example.org --addresses 192.0.2.200-192.0.2.220',
    'platform install --pod-subnet 172.20.0.0/16 --dry-run',
    'platform install -f platform.yaml --from /srv/downloads --yes',
  ],
  async run({ flags, session }) {
    const answers = flags.file
      ? await withAnswersFile(flags, flags.file, session.terminal, platformFlags)
      : flags

    await setUpPlatform(session, answers, NEXT_STEPS)
  },
})
