/** Runs the measurements inside User Mode Linux, and prints the figures to its console. */
import { createInterface } from 'node:readline/promises'
import { CPU_QUESTION, FIGURE_PREFIX, measureTransit } from './measure.ts'

using host = createInterface({ input: process.stdin, output: process.stdout, terminal: false })

await measureTransit(
  (measured) => process.stdout.write(`${FIGURE_PREFIX}${JSON.stringify(measured)}\n`),
  {
    // This kernel counts the time that it waits for one of the machine's CPUs as busy.
    readCpuSeconds: async () => Number(await host.question(`${CPU_QUESTION}\n`)),
    withDrbd: process.env.LAB_DRBD9_KO !== undefined,
  },
)
