/** `keelson platform enable`: install the operators of further apps. */
import { defineVerb, restArguments, text, type Verb } from '../../verb/index.ts'
import { readBundle } from '../bundle/index.ts'
import { createLogins, loginFlags } from '../cluster/lifecycle/index.ts'
import { applyPlatformBundle } from './bundle.ts'
import { componentsNamed } from './kinds.ts'
import { openControlNode } from './kubeconfig.ts'

/** `platform enable`. */
export const enable: Verb = defineVerb({
  name: 'enable',
  summary: "install an app's operator",
  description:
    'Adds what the app kinds need, with its dependencies, and waits for it. It also takes the ' +
    'components that "bundle show platform" lists.',
  args: { kinds: restArguments('app kinds, such as Redis, or components') },
  flags: {
    values: text('file', 'YAML file with Helm values by component', { complete: 'file' }),
    ...loginFlags,
  },
  examples: ['platform enable Redis Kafka', 'platform enable postgres-backups --dry-run'],
  async run({ args, flags, session }) {
    const bundle = await readBundle(session, 'platform')
    const components = await componentsNamed(bundle, args.kinds, session.progress.note)

    using logins = createLogins(session, flags)
    const server = await openControlNode(session, logins)
    await applyPlatformBundle(session, server, server.survey.record!.plan, {
      ...flags,
      enable: components,
    })
  },
})
