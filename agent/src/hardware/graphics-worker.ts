/**
 * Worker thread that queries GPUs once through `systeminformation`, posts the result to graphics.ts
 * and exits.
 */
import { parentPort } from 'node:worker_threads'
import { gpu } from 'systeminformation/linux'
import type { GraphicsController } from './graphics.ts'

void gpu().then((controllers) => {
  const answer: GraphicsController[] = controllers.map((each) => ({
    busAddress: each.busAddress ?? '',
    vendor: each.vendor ?? '',
    model: each.name ?? each.model ?? '',
    // Where the maker's tool is silent, `vram` is the largest window on the PCI bus, whatever its
    // size says of the memory behind it.
    memoryMib: each.memoryTotal ?? 0,
    driverVersion: each.driverVersion ?? '',
  }))

  parentPort?.postMessage(answer)
})
