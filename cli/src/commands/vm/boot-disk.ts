/** `keelson vm reinstall`, `rescue` and `unrescue`. */
import {
  ReinstallVirtualMachineResponse,
  type RescueVirtualMachineRequest,
  RescueVirtualMachineResponse,
  UnrescueVirtualMachineResponse,
  VirtualMachineServiceService,
} from '@keelson/shared/api'
import { withRequestId } from '../../client/index.ts'
import { usageError } from '../../errors/index.ts'
import { outcomeView, rowView } from '../../resource/index.ts'
import {
  type Arguments,
  argument,
  defineVerb,
  type Invocation,
  mutationFlags,
  type Session,
  safeRetryFlags,
  text,
  toggle,
  type Verb,
  waitFlags,
} from '../../verb/index.ts'
import { cloudInitFlags, cloudInitOf } from '../cloud-init/index.ts'
import { importIfMissing } from '../image/catalog.ts'
import { waitForOperation } from '../operation/index.ts'
import { vmKind } from './kind.ts'
import { graceFlags, graceSecondsOf } from './power.ts'
import { readVm } from './read.ts'

const { reinstallVirtualMachine, rescueVirtualMachine, unrescueVirtualMachine } =
  VirtualMachineServiceService

const NAME = { name: argument('name of the VM', 'vm') }
const restartFlags = { ...graceFlags, ...mutationFlags, ...waitFlags } as const
const imageFlags = {
  image: text('name', 'image or catalog image to boot (required)', { complete: 'image' }),
  ...cloudInitFlags,
  loginUser: text('name', 'account of the image that vm ssh logs in to'),
  ...restartFlags,
} as const

type ImageFlags = Invocation<Arguments, typeof imageFlags>['flags']

/** `vm reinstall`. */
export const reinstall: Verb = defineVerb({
  name: 'reinstall',
  summary: "replace a VM's boot disk with a fresh copy of an image",
  description:
    'All data on the first writable disk is lost. The VM keeps its addresses, its other disks ' +
    'and the size of the boot disk. A running VM restarts once the image is written. ' +
    "--ssh-key and --user-data replace the VM's keys and user data.",
  args: NAME,
  flags: {
    ...imageFlags,
    keepVolume: toggle('keep the old boot disk as a detached volume'),
    ...safeRetryFlags,
  },
  examples: [
    'vm reinstall web --image debian-13 --dry-run',
    'vm reinstall web --image debian-13 --keep-volume',
  ],
  async run({ args: { name }, flags, session }) {
    const request = await imageRequest(session, name, flags)
    if (!request) return

    const { dryRun, keepVolume, wait } = flags
    const client = await session.client()

    const send = async (requestId: string): Promise<void> => {
      const response = await client.call(reinstallVirtualMachine, {
        ...request,
        keepVolume,
        requestId,
      })

      const { toJSON } = ReinstallVirtualMachineResponse
      if (wait && !dryRun) return printWhenDone(session, name, response, toJSON)

      const deleted = response.deletedVolumes.map((volume) => `, deleting volume/${volume}`)
      const outcome = `${dryRun ? 'would be' : 'is being'} reinstalled from image/${request.image}`
      await session.print(outcomeView(`vm/${name}`, outcome + deleted.join(''), toJSON(response)))
    }

    await withRequestId(flags, session.progress, send, 'reinstall')
  },
})

/** `vm rescue enable`. */
export const rescue: Verb = defineVerb({
  name: 'enable',
  summary: 'restart a VM from a temporary rescue disk, with its own disks attached',
  description:
    "The rescue system has the VM's addresses and SSH keys, but not its user data. Use another " +
    'distribution than the one in the VM. The VM stays in rescue mode until vm rescue disable.',
  args: NAME,
  flags: imageFlags,
  examples: [
    'vm rescue enable web --image ubuntu-24-04',
    'vm rescue enable web --image ubuntu-24-04 --ssh-key id_ed25519.pub --force',
  ],
  async run({ args: { name }, flags, session }) {
    const request = await imageRequest(session, name, flags)
    if (!request) return

    const response = await (await session.client()).call(rescueVirtualMachine, request)
    const { toJSON } = RescueVirtualMachineResponse
    if (flags.dryRun || !flags.wait) {
      const outcome = `${flags.dryRun ? 'would enter' : 'is entering'} rescue mode`
      return session.print(outcomeView(`vm/${name}`, outcome, toJSON(response)))
    }

    await printWhenDone(session, name, response, toJSON)
    session.progress.note(`To boot from its own disks again: keelson vm rescue disable ${name}`)
  },
})

/** `vm rescue disable`. */
export const unrescue: Verb = defineVerb({
  name: 'disable',
  summary: 'leave rescue mode and delete the rescue disk',
  description: 'The VM restarts from its own disks, unless it was stopped before the rescue.',
  args: NAME,
  flags: restartFlags,
  examples: ['vm rescue disable web', 'vm rescue disable web --force'],
  async run({ args: { name }, flags, session }) {
    const { dryRun, wait } = flags
    const request = { name, dryRun, graceSeconds: graceSecondsOf(flags) }
    const response = await (await session.client()).call(unrescueVirtualMachine, request)
    const { toJSON } = UnrescueVirtualMachineResponse
    const volume = response.virtualMachine?.status?.rescue?.volume
    if (volume && wait && !dryRun) return printWhenDone(session, name, response, toJSON)

    const outcome = volume
      ? `${dryRun ? 'would leave' : 'is leaving'} rescue mode, deleting volume/${volume}`
      : 'is not in rescue mode'

    await session.print(outcomeView(`vm/${name}`, outcome, toJSON(response)))
  },
})

/** Imports a catalog image if necessary. Undefined if a dry run has to end before that. */
async function imageRequest(
  session: Session,
  name: string,
  flags: ImageFlags,
): Promise<RescueVirtualMachineRequest | undefined> {
  const { dryRun, image, loginUser } = flags
  if (!image) throw usageError('--image is required', 'to list images: keelson image list')

  const cloudInit = await cloudInitOf(session.terminal.directory, flags)
  const graceSeconds = graceSecondsOf(flags)
  const { meta } = await readVm(session, name)
  if ((await importIfMissing(session, image, meta?.tenant ?? '', dryRun)) && dryRun) {
    const outcome = 'would be imported first; the request can be checked only after that'
    await session.print(outcomeView(`image/${image}`, outcome, { missingImage: image }))
    return undefined
  }

  return {
    name,
    // The name can pass to another VM during a long download.
    expectedUid: meta?.uid,
    image,
    sshKeys: cloudInit?.sshKeys ?? [],
    userData: flags.userData === undefined ? undefined : cloudInit?.userData,
    loginUser,
    graceSeconds,
    dryRun,
  }
}

async function printWhenDone<Response extends RescueVirtualMachineResponse>(
  session: Session,
  name: string,
  response: Response,
  toJson: (response: Response) => unknown,
): Promise<void> {
  if (response.operation !== '') {
    const { message } = await waitForOperation(session, response.operation)
    session.progress.note(`vm/${name} ${message}`)
  }

  const virtualMachine = await readVm(session, name)
  await session.print(rowView(vmKind, virtualMachine, toJson({ ...response, virtualMachine })))
}
