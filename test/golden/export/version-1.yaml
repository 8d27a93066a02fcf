- format: 'etcd-ts-export'
  version: 1
  revision: 2
  prefix: /config/
- key: /config/app
  value: '{"rate":1.10,"city":"Zürich"}'
- key: /config/icon
  valueBase64: 'AP8='
- key: /config/leader
  value: 'node-1'
  lease: '2a'
- key: /config/motd
  value: |
    Hello
    world
- end: true
  count: 4
