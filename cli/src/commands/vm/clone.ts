/** `keelson vm clone`: clone a VM or a VM snapshot. */
import { CloneVirtualMachineResponse, VirtualMachineServiceService } from '@keelson/shared/api'
import { scopeOf } from '@keelson/shared/model'
import { usageError } from '../../errors/index.ts'
import { inTenant, tenantFlag } from '../../noun/index.ts'
import { outcomeView, requireResponseField, rowView } from '../../resource/index.ts'
import {
  defineVerb,
  labels,
  mutationFlags,
  optionalArgument,
  required,
  safeRetryFlags,
  text,
  texts,
  toggle,
  type Verb,
  waitFlags,
} from '../../verb/index.ts'
import { waitForOperation } from '../operation/index.ts'
import { copyFlags } from '../volume/index.ts'
import { vmKind } from './kind.ts'
import { waitForStart } from './wait.ts'

/** `vm clone`. */
export const clone: Verb = defineVerb({
  name: 'clone',
  summary: 'clone a VM or a VM snapshot',
  description:
    'The source can keep running. The clone gets copies of the writable disks, new MAC and IP ' +
    'addresses and a new cloud-init instance ID. It is placed like a new VM. It stays in the ' +
    "source's security groups, and joins a load balancer only if --label selects it.",
  args: { name: optionalArgument('name of the VM; optional with --snapshot', 'vm') },
  flags: {
    name: required(text('name', 'name of the new VM')),
    snapshot: text('name', 'clone this VM snapshot (default: the current disks)', {
      complete: 'vm-snapshot',
    }),
    start: toggle('start the clone (default: leave it stopped)'),
    node: texts('name', 'place only on these nodes; may be repeated', { complete: 'node' }),
    class: copyFlags.class,
    replicas: copyFlags.replicas,
    label: labels('labels of the new VM; may be repeated'),
    tenant: tenantFlag,
    ...safeRetryFlags,
    ...mutationFlags,
    ...waitFlags,
  },
  examples: [
    'vm clone web --name web-2 --start',
    'vm clone --snapshot before-upgrade --name web-old',
    'vm clone template --name db --node n2 --class replicated',
  ],
  async run({ args, flags, session }) {
    if (!args.name && !flags.snapshot) {
      throw usageError('name a VM, or a VM snapshot with --snapshot')
    }

    const source = inTenant(flags.tenant, args.name ?? '')
    const client = await session.client()
    const { cloneVirtualMachine, getVirtualMachine } = VirtualMachineServiceService
    const request = {
      virtualMachine: source,
      snapshot: inTenant(scopeOf(source) || flags.tenant, flags.snapshot ?? ''),
      name: flags.name,
      labels: { ...flags.label },
      start: flags.start,
      nodes: [...flags.node],
      storageClass: flags.class,
      replicas: flags.replicas,
      dryRun: flags.dryRun,
    }

    const response = await client.callOnce(cloneVirtualMachine, request, flags.requestId)

    const name = vmKind.id(requireResponseField(response.virtualMachine, `VM "${flags.name}"`))
    for (const note of response.notes) session.progress.note(`vm/${name}: ${note}`)

    if (flags.dryRun || !flags.wait) {
      const from = flags.snapshot ? `vm-snapshot/${flags.snapshot}` : `vm/${source}`
      const outcome = `${flags.dryRun ? 'would be' : 'is being'} cloned from ${from}`
      const json = CloneVirtualMachineResponse.toJSON(response)
      return session.print(outcomeView(`vm/${name}`, outcome, json))
    }

    if (response.operation !== '') await waitForOperation(session, response.operation)

    await waitForStart(session, name)

    const { virtualMachine } = await client.call(getVirtualMachine, { name })
    const json = CloneVirtualMachineResponse.toJSON({ ...response, virtualMachine })
    await session.print(rowView(vmKind, virtualMachine, json))
  },
})
