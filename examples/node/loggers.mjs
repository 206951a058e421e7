// Two clusters in one process, each with a logger of its own.
//
//   node examples/node/loggers.mjs

import { Cluster } from 'seafoam'

const config = { listenPort: 0, multicastEnabled: false }
const shop = await Cluster.start({
  ...config,
  clusterName: 'shop',
  name: 'a',
  logger: ({ level, text, cluster, node }) => console.log(`${level} ${cluster}/${node}: ${text}`),
})
const stock = await Cluster.start({ ...config, clusterName: 'stock', name: 'b', logger: console })
for (const cluster of [shop, stock]) await cluster.close()
