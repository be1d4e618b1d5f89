FROM node:18
WORKDIR /usr/src/shop
COPY . .
USER node
EXPOSE 3000
CMD ["node", "server.js"]
