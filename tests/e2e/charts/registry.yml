version: 0.1
storage: { filesystem: { rootdirectory: "@DATA@" } }
http: { addr: "10.77.0.2:5000", tls: { certificate: "@TLS@/server.crt", key: "@TLS@/server.key" } }
