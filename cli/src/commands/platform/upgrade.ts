/** `keelson platform upgrade`: bring Kubernetes and the bundle to this release's versions. */
import { downloadFlags, KUBERNETES, platformFlags } from '../../servers/index.ts'
import { defineVerb, toggle, type Verb } from '../../verb/index.ts'
import { loginFlags } from '../cluster/lifecycle/index.ts'
import { setUpPlatform } from './set-up.ts'

/** `platform upgrade`. */
export const upgrade: Verb = defineVerb({
  name: 'upgrade',
  summary: "upgrade Kubernetes and the operators to this CLI's versions",
  description:
    'Experimental: between two Kubernetes versions, it has run only on one server. ' +
    'Run "cluster upgrade" first. Backs up Kubernetes, then upgrades the control ' +
    'plane, the kubelets and the bundle, one node at a time. VMs keep running. Repeat the ' +
    'command to resume it.',
  flags: {
    ...downloadFlags,
    skipBundle: platformFlags.skipBundle,
    yes: toggle('apply the plan without asking'),
    ...loginFlags,
  },
  examples: ['platform upgrade --dry-run', 'platform upgrade --yes'],
  run: ({ flags, session }) =>
    setUpPlatform(session, { ...flags, isUpgrade: true }, `Kubernetes is ${KUBERNETES.version}.\n`),
})
