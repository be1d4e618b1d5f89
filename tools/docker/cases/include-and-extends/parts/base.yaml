services:
  base: { environment: { COLOR: base, SHAPE: base }, volumes: ["./site:/base"] }
