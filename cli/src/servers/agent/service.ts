/** Describes the agent for an upgrade. Its previous executable is kept as a `.former` file. */
import type { RemoteHost } from '@keelson/shared/exec'
import type { Session } from '../../verb/index.ts'
import { type NamedHost, runOn, type ServiceDescription } from '../host/index.ts'
import { surveyHost } from '../survey/index.ts'
import { AGENT_DIRECTORY } from './agent-files.ts'
import { deliverAgent, type PackedAgent } from './packed-agent.ts'
import { agentSection } from './survey.ts'

/** `untilWorking` waits until the node and its volumes are as healthy as before. */
export function agentService(
  session: Session,
  { host, name }: NamedHost,
  agent: PackedAgent,
  untilWorking: () => Promise<unknown>,
): ServiceDescription {
  return {
    subject: `node/${name}`,

    async select() {
      // A second delivery would replace the previous agent with the unverified one.
      if (!(await isInstalled(host, agent))) await deliverAgent(session, host, agent)
    },

    async configure() {
      await host.run('systemctl enable -q keelson-agent')
    },

    async selectPrevious() {
      // The node may have rolled back by itself.
      await runOn(
        host,
        `cd ${AGENT_DIRECTORY}
        [ ! -e keelson-agent.former ] || mv keelson-agent.former keelson-agent`,
      )
    },

    process: {
      unit: 'keelson-agent',
      untilWorking,
      async whyOutdated() {
        if (await isInstalled(host, agent)) return ''
        return 'the new agent kept exiting, so the node rolled back to the previous one'
      },
    },
  }
}

async function isInstalled(host: RemoteHost, { digest }: PackedAgent): Promise<boolean> {
  return (await surveyHost(host, [agentSection])).agent.digest === digest
}
