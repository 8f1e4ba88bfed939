/** BGP: nodes announce the allocated parts of an external network's routed ranges. */
import { defineKind } from '../../kind.ts'
import { onNodes } from './on-nodes.ts'
import { decideSetNetworkSecrets } from './password.ts'

declare module '../../common/command.ts' {
  interface Commands {
    readonly SetNetworkSecrets: { readonly name: string; readonly bgpPassword?: string | undefined }
  }
}

/** The kind. Its settings and status are part of the network. */
export const bgp = defineKind({
  onNodes,
  decisions: { SetNetworkSecrets: decideSetNetworkSecrets },
})
