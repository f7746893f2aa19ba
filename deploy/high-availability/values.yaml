# Chart values for the etcd in this folder.
highAvailability:
  enabled: true
etcd:
  endpoints: ["https://etcd-0.convoy-etcd:2379", "https://etcd-1.convoy-etcd:2379", "https://etcd-2.convoy-etcd:2379"]
  tls: { caSecret: etcd-client, clientSecret: etcd-client, serverName: etcd }
