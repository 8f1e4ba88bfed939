/** `keelson platform enable`: install the operators of further apps. */
import { defineVerb, restArguments, text, type Verb } from '../../verb/index.ts'
import { createLogins, loginFlags } from '../cluster/lifecycle/index.ts'
import { applyPlatformBundle } from './bundle.ts'
import { openControlNode } from './kubeconfig.ts'

/** `platform enable`. */
export const enable: Verb = defineVerb({
  name: 'enable',
  summary: "install an app's operator",
  description:
    'Adds components of the bundle "platform" with their dependencies, and waits for them. ' +
    '"bundle show platform" lists them.',
  args: { components: restArguments('names of the components') },
  flags: {
    values: text('file', 'YAML file with Helm values by component', { complete: 'file' }),
    ...loginFlags,
  },
  examples: ['platform enable redis-operator', 'platform enable postgres-backups --dry-run'],
  async run({ args, flags, session }) {
    using logins = createLogins(session, flags)
    const server = await openControlNode(session, logins)
    await applyPlatformBundle(session, server, server.survey.record!.plan, {
      ...flags,
      enable: args.components,
    })
  },
})
