/** Issues the tokens of agents and the layer in a Helm installation, and stores them in Secrets. */
export * from './run.ts'
