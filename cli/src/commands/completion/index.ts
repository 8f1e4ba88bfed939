/** `keelson completion`: print a shell completion script. */
import { completionScript, SHELLS } from '../../completion/index.ts'
import { usageError } from '../../errors/index.ts'
import { argument, defineVerb } from '../../verb/index.ts'

/** The noun, which is a verb. */
export const completion = defineVerb({
  name: 'completion',
  summary: 'print a completion script for a shell',
  description:
    'Completes commands, flags, values and resource names. Names are fetched from the cluster ' +
    'with a one-second timeout.',
  args: { shell: argument('bash, zsh or fish', SHELLS) },
  examples: [
    'completion bash > /etc/bash_completion.d/keelson',
    'completion zsh > /usr/local/share/zsh/site-functions/_keelson',
    'completion fish > ~/.config/fish/completions/keelson.fish',
  ],
  async run({ args: { shell }, session }) {
    const known = SHELLS.find((each) => each === shell)
    if (known === undefined) {
      throw usageError(`unsupported shell "${shell}"`, `supported shells: ${SHELLS.join(', ')}`)
    }

    session.terminal.stdout.write(completionScript(known))
  },
})
