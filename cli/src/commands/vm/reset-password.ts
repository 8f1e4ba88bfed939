/** `keelson vm password set`: set the password of an account in a running VM. */
import { randomInt } from 'node:crypto'
import { resolve } from 'node:path'
import { VirtualMachineServiceService } from '@keelson/shared/api'
import { usageError } from '../../errors/index.ts'
import { readText } from '../../files/index.ts'
import { outcomeView } from '../../resource/index.ts'
import { argument, defineVerb, mutationFlags, text, type Verb } from '../../verb/index.ts'

/** Each group has one kind of character, for complexity rules. Look-alikes are left out. */
const GROUPS = ['ABCDEFGHJKLMNPQRSTUVWX', 'abcdefghijkmnpqrstuvwx', '23456789']
const GROUP_LENGTH = 7

/** `vm password set`. */
export const resetPassword: Verb = defineVerb({
  name: 'set',
  summary: 'set the password of an account in a running VM',
  description:
    'The VM must run qemu-guest-agent. Without --password-file, a random password is set and ' +
    'printed. Keelson does not store it.',
  args: { name: argument('name of the VM', 'vm') },
  flags: {
    user: text('name', 'account in the guest, such as root or Administrator (required)'),
    passwordFile: text('file', 'file with the new password, or /dev/stdin', { complete: 'file' }),
    ...mutationFlags,
  },
  examples: [
    'vm password set web --user root',
    'vm password set win --user Administrator --password-file password.txt',
  ],
  async run({ args: { name }, flags: { dryRun, passwordFile, user }, session }) {
    if (!user) throw usageError('--user is required')

    const password = passwordFile
      ? await readPassword(session.terminal.directory, passwordFile)
      : randomPassword()

    const client = await session.client()
    const request = { name, user, password, dryRun }
    await client.call(VirtualMachineServiceService.resetVirtualMachinePassword, request)

    const outcome = `${dryRun ? 'would get' : 'has'} a new password for ${user}`
    await session.print(
      dryRun || passwordFile
        ? outcomeView(`vm/${name}`, outcome, { user })
        : outcomeView(`vm/${name}`, `${outcome}: ${password}`, { user, password }),
    )
  },
})

async function readPassword(directory: string, file: string): Promise<string> {
  return (await readText(resolve(directory, file), file)).replace(/[\r\n]+$/, '')
}

function randomPassword(): string {
  const draw = (characters: string): string =>
    Array.from({ length: GROUP_LENGTH }, () => characters[randomInt(characters.length)]).join('')

  return GROUPS.map(draw).join('-')
}
