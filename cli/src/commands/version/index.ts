/** `keelson version`: print version information. */
import manifest from '../../../package.json' with { type: 'json' }
import { defineVerb } from '../../verb/index.ts'

/** Version of this program, from its package. */
export function programVersion(): string {
  return manifest.version
}

/** The noun, which is a verb. */
export const version = defineVerb({
  name: 'version',
  summary: 'print the CLI version',
  description: "For the coordinator's version, see cluster status.",
  examples: ['version', 'version -o json'],
  async run({ session }) {
    const number = programVersion()
    await session.print({
      json: { version: number, node: process.version },
      names: [`keelson/${number}`],
      human: () => `keelson ${number}\n`,
    })
  },
})
