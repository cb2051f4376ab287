# yaml-language-server: $schema=schema/clauses.schema.json
# Where each rule of the reference is proved, in the order of the reference: one line a rule, with `proof` or, for what is not built yet,
# with `later` and the part of the product that it waits for.
#   {test: pkg/path TestName}   a Go test or fuzz target of that package       {rule: RULE_ID}        a rule of `fitzgen check`
#   {generated: name}           a check that the generator writes into code           a scenario of the conformance suite
clauses:
  # README.md
  D-1: {proof: [{test: sdk-templates/go/runtime/codec TestReaderMistakes}, {test: broker/transport TestTCPBufferGrowsWithArrivedBytes}, {test: broker/internal/e2e TestAnnouncedMessagesCostNothing}, {test: broker/transport TestHeadsAreJudgedAlone}, {test: broker/internal/e2e TestSiegeUnderMemoryLimit}]}
  D-2: {proof: [{test: sdk-templates/go/runtime/codec TestLists}, {test: codegen/golang/wiretest TestCountIsNoAllocation}]}
  D-3: {proof: [{test: sdk-templates/go/runtime/codec TestReaderMistakes}, {test: codegen/golang/wiretest TestBounds}, {test: broker/session TestBoundMistakesDoNotCount}]}
  D-4: {proof: [{test: codegen/golang/wiretest TestExtension}, {test: broker/session TestMalformedIsNotPartlyApplied}]}
  D-5: {proof: [{test: broker/session TestMalformedIsNotPartlyApplied}, {test: broker/session TestMalformedValueOfEveryOperation}]}
  D-6: {proof: [{test: codegen/golang/wiretest TestBounds}, {test: codegen/golang/wiretest TestCapabilities}, {test: codegen/golang/wiretest TestRefusals}]}
  D-7: {proof: [{test: codegen/golang/wiretest TestAnnotateAgreesWithDecoders}, {test: codegen/golang/wiretest TestViewIsReset}]}
  D-8: {proof: [{test: broker/lease TestNothingAliasesTheReceiveBuffer}, {test: codegen/golang/wiretest TestOwnedIsACopy}, {test: sdk-templates/go/runtime/pattern TestCloneSharesNoMemory}]}
  D-9: {proof: [{test: conformance/oracle TestMistakes}, {test: conformance/vectors TestGoDecodes}, {test: conformance/vectors/brokertest TestBroker}]}
  D-10: {proof: [{test: conformance/oracle TestMistakes}, {test: conformance/vectors TestGoDecodes}, {test: conformance/vectors TestGoCut}]}
  # attachment.md
  T-01: {proof: [{scenario: attachment/BLOCKS-FILE}, {scenario: attachment/BLOCKS-DENIED}, {test: broker/internal/e2e TestCreateNeedsWriteAccessToARouteWithPayloads}, {test: broker/attachment TestIDsAndKeysWorkOnlyInTheirFamily}]}
  T-02: {proof: [{scenario: attachment/BLOCKS-FILE}, {test: broker/attachment TestFileComesBackAsItWasWritten}]}
  T-03: {proof: [{scenario: attachment/BLOCKS-FILE}, {test: broker/attachment TestFileComesBackAsItWasWritten}]}
  T-04: {proof: [{scenario: attachment/BLOCKS-FILE}, {test: broker/attachment TestDropEndsOnlyAnUnfinishedUpload}]}
  T-05: {proof: [{scenario: attachment/BLOCKS-FILE}, {test: broker/attachment TestBadBlockIsNotStored}, {test: broker/attachment TestUploadResumesInAnotherSession}]}
  T-06: {proof: [{scenario: attachment/BLOCKS-PIPE}, {test: broker/attachment TestSlowerEndOfAPipeSetsThePace}, {test: broker/internal/e2e TestParkedBlocksInASession}]}
  T-07: {proof: [{scenario: attachment/BLOCKS-PIPE}, {test: broker/attachment TestBrokenPipeFailsAtBothEnds}, {test: broker/attachment TestCancelAbortsAPipe}]}
  T-08: {proof: [{scenario: attachment/BLOCKS-LIMITS}, {test: broker/attachment TestIdleUploadIsRemoved}, {test: broker/attachment TestSlowDiskHoldsUpOnlyItsUpload}]}
  T-10: {proof: [{test: broker/attachment TestLastBlockIsAnsweredWhenTheFileSurvivesAPowerCut}, {test: broker/cmd/fitzd TestKilledBetweenUploadAndRead}]}
  T-11: {proof: [{test: broker/store TestPowerCutKeepsFilesAndOwnersTogether}, {test: broker/store TestRowsWithoutFilesPayNothing}]}
  T-12: {proof: [{scenario: attachment/BLOCKS-LIMITS}, {test: broker/store TestFileStaysUntilItsLastOwnerIsGone}, {test: broker/store TestSnapshotKeepsOnlyTheFilesThatItMayName}, {test: broker/store TestFileIsKeptUntilItsBatchIsWritten}]}
  T-13: {proof: [{test: broker/store TestBackupHasTheFilesOfItsMoment}, {test: broker/store TestLostFileIsFoundAndSalvaged}, {test: broker/store TestSalvageKeepsRowsBetweenLostReferences}, {test: broker/commit TestAnOwnerWithoutItsReferenceIsFoundAndSalvaged}]}
  T-14: {proof: [{scenario: attachment/BLOCKS-LIMITS}, {test: broker/attachment TestLimitEndsOneUpload}, {test: broker/attachment TestUploadLeavesTheReserve}, {test: broker/attachment TestBlocksInMemoryKeepTheirSpace}, {test: broker/attachment TestUnbufferedUploadBooksItsCopyInAPack}, {test: broker/attachment TestBlockThatIsBeingWrittenCountsForEveryLimit}, {test: broker/attachment TestEveryFamilyHasPipesForOneCall}, {test: broker/internal/e2e TestFilesLeaveOtherFamiliesTheirShare}, {test: broker/store/filestore TestMoreTransfersThanOpenFiles}]}
  T-15: {proof: [{test: broker/attachment TestFailingDiskFailsOneUpload}, {test: broker/attachment TestCorruptBlockFailsOnlyItsReads}]}
  T-16: {proof: [{test: broker/store TestMediumFilesSharePacks}, {test: broker/store TestUploadsShareASync}, {test: broker/store TestFormatWithoutPacksGetsNone}, {test: broker/store TestDamagedPackLosesOnlyWhatIsDamaged}, {test: broker/store TestPackedFileIsRepaired}]}
  T-17: {proof: [{test: broker/store TestOnlyFilesWithAnOwnerCount}, {test: broker/store TestFinishedWorkLeavesTheQuotaFree}, {test: broker/store TestReleasedFileCountsWhenItIsUsedAgain}]}
  T-18: {proof: [{test: broker/store TestSpaceComesBackBesideALongLivedFile}, {test: broker/store TestPowerCutKeepsPackedFiles}, {test: broker/store TestFailingDiskLosesNoPackedFile}, {test: broker/store TestFilesAreReadWhileTheyMove}, {test: broker/store TestFullDiskGetsBackTheSpaceOfEachRemovedFile}]}
  T-20: {proof: [{scenario: attachment/FILES-LISTS}, {test: broker/commit TestRepliesHaveRoomForFiles}]}
  T-21: {proof: [{scenario: attachment/FILES-LISTS}, {scenario: attachment/FILES-OWNERS}, {test: broker/commit TestOpenWritesHoldTheirFiles}, {test: broker/commit TestADuplicateNeedsNoFile}]}
  T-22: {proof: [{scenario: attachment/FILES-OWNERS}, {scenario: attachment/FILES-KV}, {test: broker/commit TestAFileLastsAsLongAsItsOwner}, {test: broker/commit TestPowerCutLeavesNoItemWithoutItsFile}, {test: broker/commit TestAnOwnerWithoutItsReferenceIsFoundAndSalvaged}]}
  T-23: {proof: [{scenario: attachment/FILES-QUEUE}, {scenario: attachment/FILES-KV}, {scenario: attachment/FILES-STREAM}, {test: broker/commit TestRepliesHaveRoomForFiles}]}
  T-24: {proof: [{scenario: attachment/FILES-QUEUE}, {test: broker/queue TestConsumersPassWhatTheyCannotTake}]}
  T-25: {proof: [{scenario: attachment/FILES-OWNERS}, {scenario: attachment/FILES-KV}]}
  T-26: {proof: [{scenario: attachment/FILES-QUEUE}, {test: broker/commit TestOperatorsSeeSizes}, {test: tools/cmd/fitz TestDeadLettersHaveTheirLargeBodies}]}
  T-27: {proof: [{test: broker/commit TestAFileLastsAsLongAsItsOwner}]}
  T-28: {proof: [{test: broker/queue TestStrandedJobsAreReportedOnceUntilTaken}, {test: broker/queue TestJobsOfABusyConsumerAreNotStranded}]}
  T-29: {proof: [{test: tools/cmd/fitz TestFailedBackupNamesWhatToRemove}]}
  T-30: {proof: [{scenario: attachment/PIPES-WORKERS}]}
  T-31: {proof: [{scenario: attachment/PIPES-WORKERS}]}
  T-32: {proof: [{scenario: attachment/PIPES-CALLS}, {scenario: attachment/PIPES-PROGRESS}]}
  T-33: {proof: [{scenario: attachment/PIPES-CALLS}]}
  T-34: {proof: [{scenario: attachment/PIPES-PROGRESS}]}
  T-35: {proof: [{scenario: attachment/PIPES-CROWDED}, {test: broker/attachment TestWaitingCallsLeaveAWindowOfTheFloor}]}
  T-40: {proof: [{scenario: attachment/TRANSFER-SDK-SESSION}]}
  T-41: {proof: [{scenario: attachment/TRANSFER-SDK-SESSION}, {scenario: attachment/TRANSFER-SDK-FAILURES}]}
  T-42: {proof: [{scenario: attachment/TRANSFER-SDK-SESSION}, {scenario: attachment/TRANSFER-SDK-FAILURES}]}
  T-43: {proof: [{scenario: attachment/TRANSFER-SDK-RESUME}]}
  T-44: {proof: [{scenario: attachment/BODY-SDK-QUEUE}, {scenario: attachment/BODY-SDK-STORED}]}
  T-45: {proof: [{scenario: attachment/BODY-SDK-QUEUE}, {scenario: attachment/BODY-SDK-STORED}]}
  T-46: {proof: [{scenario: attachment/BODY-SDK-QUEUE}, {scenario: attachment/BODY-SDK-UNFETCHED}]}
  T-47: {proof: [{scenario: attachment/BODY-SDK-CALLS}, {scenario: attachment/ATTACHMENT-SDK-CALLS}]}
  T-48: {proof: [{scenario: attachment/BODY-SDK-CALLS}, {scenario: attachment/ATTACHMENT-SDK-CALLS}]}
  T-49: {proof: [{scenario: attachment/ATTACHMENT-SDK-STORED}]}
  T-53: {proof: [{scenario: attachment/TRANSFER-SDK-TICKET}, {test: broker/internal/e2e TestSecondSessionEndsWithAMainSessionThatTheBrokerStillHas}]}
  T-54: {proof: [{scenario: attachment/TRANSFER-SDK-SLOTS}]}
  T-55: {proof: [{test: broker/transport/quic TestEachTransferHasItsOwnStream}]}
  T-50: {proof: [{scenario: attachment/BLOCKS-TICKET}, {test: broker/internal/e2e TestTicketOfAPrincipalOutlastsItsJWTAndIsNotLogged}, {test: broker/internal/e2e TestTicketGivesTheAuthorityOfItsSession}]}
  T-51: {proof: [{scenario: attachment/BLOCKS-TICKET}, {test: broker/internal/e2e TestTicketGivesTheAuthorityOfItsSession}, {test: broker/session TestTicketOnAnAnonymousListener}]}
  T-52: {proof: [{scenario: attachment/BLOCKS-TICKET}, {scenario: attachment/TRANSFER-SDK-DRAIN}, {test: broker/session TestTicketEndsWithItsSession}, {test: broker/session TestNewestSessionsKeepATicket}, {test: broker/session TestTransfersOutlastTheirMainSessionUntilItsGraceEnds}]}
  # auth.md
  A-01: {proof: [{scenario: auth/A-01-ACCEPTED}, {test: broker/session TestTokenOpensASession}, {test: broker/internal/e2e TestFamiliesNeverMeet}, {test: broker/internal/e2e TestAnonymousAndTokenListenersSideBySide}]}
  A-02: {proof: [{scenario: auth/A-02-REFUSED}, {test: broker/session TestRefusedTokens}, {test: broker/auth TestRefusalsAreFixedTexts}, {test: broker/session TestLogsHoldNoToken}]}
  A-03: {proof: [{test: broker/internal/e2e TestAnyTokenIsAnonymous}, {test: broker/session TestAnonymousToken}]}
  A-04: {proof: [{scenario: auth/A-12-KEY-SETS}, {test: broker TestIssuerThatIsAwayAtTheStartIsRetried}, {test: broker/auth TestUnknownKeyStartsARefresh}, {test: broker/auth TestRefreshesAreRare}, {test: broker/auth TestRefusedSetLeavesThePrevious}, {test: broker/auth TestKeySetFilesAreReloaded}, {test: broker/auth TestSecretFileIsReloadedAtOnce}, {test: broker/reload TestFailedTriesLookAgain}]}
  A-05: {proof: [{scenario: auth/TOKEN-REFUSED}, {scenario: auth/TOKEN-NEXT}, {scenario: auth/TOKEN-FIXED-EXPIRED}, {scenario: auth/TOKEN-FIXED-WAITING}, {scenario: client/CLIENT-AUTH-LATER}, {test: fitztest TestTokenAtReconnect}, {test: fitztest TestTokenSourceThatBlocks}, {test: fitztest TestExpiredFixedTokenEndsEverything}, {test: fitztest TestRunUntilSignalFailsWhenAFixedTokenHasExpired}]}
  A-06: {proof: [{scenario: auth/A-06-ENDINGS}, {test: fitztest TestTokenAtConnect}, {test: broker/internal/e2e TestRefusalIsAnOrderlyClose}, {test: broker/internal/e2e TestTLSRefusalIsOrderly}, {test: broker/transport TestEndOfSendingOverTLS}, {scenario: client/WIRE-HELLO}, {scenario: client/CLIENT-PROXY}]}
  A-07: {proof: [{scenario: auth/A-07-REASONS}, {test: broker/session TestRefusalOfAFirstMessage}]}
  A-08: {proof: [{test: fitztest TestLongOutageIsLoggedOnceAMinute}, {test: fitztest TestRejectedTokenIsLoggedOnceForEachReason}]}
  A-09: {proof: [{test: broker/config TestKeysAndPrincipalsImplyAuth}, {test: broker/config TestIncompleteKeysLeaveNoListenerOpen}]}
  A-10: {proof: [{test: broker/auth TestClauseA10}, {test: broker/auth TestTokenBytesMax}, {test: broker/auth TestChangedTokensAreRefused}, {test: broker/auth FuzzDecodeToken}]}
  A-11: {proof: [{scenario: auth/A-11-SIGNATURE}, {test: broker/auth TestClauseA11}, {test: broker/auth TestEmptiedSecondFileIsNoSecret}, {test: broker/internal/e2e TestHMACSecretRotatesUnderLoad}, {test: broker/auth TestKeysInTheHeaderAreIgnored}]}
  A-12: {proof: [{test: broker/auth TestClauseA12}, {test: broker/auth TestKeysTriedForAJWTWithoutAKeyIDAreLimited}, {test: broker/auth TestKeySetsBelongToTheirIssuer}, {test: broker/auth TestKeySets}, {test: broker/auth TestEachKeyVerifiesOneAlgorithm}, {test: broker/auth TestUnusableKeysAreSkipped}, {test: broker/auth TestKeySetMediaTypes}, {test: broker/auth FuzzKeySet}]}
  A-13: {proof: [{scenario: auth/A-13-EXPIRY}, {test: broker/auth TestClausesA13AndA14}, {test: broker/auth TestTimeOfDayDecides}]}
  A-14: {proof: [{test: broker/auth TestClausesA13AndA14}, {test: broker/auth TestTimeOfDayDecides}, {scenario: auth/A-13-EXPIRY}]}
  A-15: {proof: [{test: broker/auth TestClauseA15}]}
  A-16: {proof: [{test: broker/auth TestClauseA16}]}
  A-17: {proof: [{test: broker/auth TestClauseA17}]}
  A-18: {proof: [{test: broker/auth TestClausesA18AndA19}]}
  A-19: {proof: [{test: broker/auth TestClausesA18AndA19}, {test: broker/auth TestRequiredTypeIsAMediaType}]}
  A-20: {proof: [{test: broker/auth TestClausesA20AndA21}, {test: broker/session TestTokenOpensASession}]}
  A-21: {proof: [{test: broker/auth TestClausesA20AndA21}]}
  A-22: {proof: [{test: broker/auth TestClauseA22}, {test: broker/internal/e2e TestMostFamilies}]}
  A-23: {proof: [{test: broker/auth TestClauseA23}, {test: broker/internal/e2e TestCrossRealmGrant}]}
  A-24: {proof: [{scenario: auth/A-24-APART}, {test: broker/internal/e2e TestFamiliesNeverMeet}, {test: broker/internal/e2e TestCursorsBelongToTheirFamily}, {test: broker/lease TestMostFamilies}, {test: broker/lease TestBoundsAreThoseOfOneFamily}]}
  A-25: {proof: [{scenario: auth/A-25-NESTED}, {test: broker/auth TestNestedClaims}]}
  A-26: {proof: [{test: broker/internal/e2e TestFamilyWorksWhileAnotherFillsALimit}, {test: broker/share TestPoolAgreesWithItsDefinition}]}
  A-27: {proof: [{test: broker/internal/e2e TestFamilyWorksWhileAnotherFillsALimit}]}
  A-28: {proof: [{test: broker/internal/e2e TestConnectionsOfOnePeerAreLimited}]}
  A-30: {proof: [{test: broker/auth TestEntriesOfOtherServicesGrantNothing}, {scenario: auth/A-30-SOURCES}, {test: broker/auth TestClauseA30}, {test: broker/auth TestClauseA30Forms}]}
  A-31: {proof: [{test: broker/auth TestClauseA31}]}
  A-32: {proof: [{test: broker/auth TestClausesA32AndA34}, {test: broker/auth FuzzPermission}]}
  A-33: {proof: [{test: broker/auth TestClauseA33}]}
  A-34: {proof: [{scenario: auth/A-34-ACCESS}, {test: broker/auth TestClausesA32AndA34}, {test: broker/auth TestLevelsAreThoseOfOneGrant}, {test: broker/internal/e2e TestEveryOperationAgainstEveryGrant}, {scenario: auth/A-34-NARROW}, {scenario: auth/A-34-AWAIT}, {test: broker/internal/e2e TestTokenCheckAgreesWithTheBroker}]}
  A-35: {proof: [{test: broker/auth TestClauseA35}, {test: broker/auth TestScopePrefixes}]}
  A-36: {proof: [{test: broker/auth TestClauseA36}, {test: broker/session TestAnonymousListenersTakeAnyToken}]}
  A-37: {proof: [{scenario: auth/A-37-CONTAINED}, {test: broker/auth TestClauseA37}, {test: broker/auth TestIndexAgreesWithEveryGrantAlone}, {test: broker/auth TestGrantsAreNeverUnited}, {test: broker/auth TestContainmentNeverWidens}, {test: sdk-templates/go/runtime/pattern TestContainments}, {test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}]}
  A-38: {proof: [{test: broker/session TestDenials}, {test: broker/session TestClauseW39}]}
  A-39: {proof: [{test: broker/internal/e2e TestPageIsReadOnly}, {test: broker/internal/e2e TestPageWithTokens}, {test: broker/internal/e2e TestPageHostAndOrigin}, {test: broker/internal/e2e TestPageWithAdminToken}, {test: broker/internal/e2e TestPageFollowsTheWebSocketListeners}, {test: broker/internal/e2e TestPageWithClientCertificates}, {test: broker/internal/e2e TestPagesCountAsClients}, {test: broker/internal/e2e TestPageDrains}, {test: broker/internal/e2e TestPageIsNoWayAroundPrincipals}]}
  A-40: {proof: [{scenario: auth/A-40-WILDCARD-REALM}, {test: broker/internal/e2e TestCrossRealmGrant}]}
  A-41: {proof: [{test: broker/internal/e2e TestCrossRealmGrant}]}
  A-42: {proof: [{test: broker/internal/e2e TestCrossRealmGrant}]}
  A-43: {proof: [{test: broker/internal/e2e TestFamiliesNeverMeet}, {test: broker/auth TestClauseA23}]}
  A-44: {proof: [{test: internal/dev/doctest TestDisclosure}, {test: internal/dev/doctest TestSharedText}]}
  A-50: {proof: [{test: broker/internal/e2e TestClientKeyIsAPrincipalWithoutACA}, {test: broker/internal/e2e TestClientCAStillAppliesToPrincipals}, {test: broker/internal/e2e TestServiceAccountIsAPrincipal}, {test: broker/internal/e2e TestPeerListenerServesNothingBeforeConnect}, {test: broker/auth TestWithoutKeysAJWTProvesNothing}, {test: broker TestPipeClientIsAPrincipalByItsSID}]}
  A-51: {proof: [{test: broker/auth TestFirstMatchingPrincipalDecides}, {test: broker/auth TestPrincipalGetsOnlyTheRowsPermissions}]}
  A-52: {proof: [{test: broker/auth TestPrincipalsAreReloaded}, {test: broker/auth TestInvalidPrincipalsAreNamedWithTheirLine}, {test: broker/internal/e2e TestInvalidTableIsReportedAndThePreviousStays}]}
  A-53: {proof: [{scenario: auth/A-53-CONNECTORS}, {test: broker/internal/e2e TestOnlyANamedRealmWritesConnectors}, {test: broker/auth TestPrincipalsWildcardDoesNotWriteConnectors}]}
  A-60: {proof: [{scenario: auth/A-60-RECHECK}, {test: broker/internal/e2e TestWithdrawnAccessEndsSessions}, {test: broker/session TestSessionEndsWithItsToken}, {test: broker/cluster TestSessionThroughAFollowerEndsWithItsToken}, {test: broker/httpapi TestExpiredTokenEndsOpenRequests}]}
  A-61: {proof: [{scenario: auth/A-60-RECHECK}, {scenario: auth/A-62-REFRESH}]}
  A-62: {proof: [{scenario: auth/A-62-REFRESH}, {test: broker/auth TestCovers}]}
  A-63: {proof: [{scenario: auth/TOKEN-REFRESH}, {test: broker/internal/e2e TestFailedRefreshIsReported}]}
  A-64: {proof: [{test: broker/auth TestConfiguredClaimIdentifiesAJWTBeforeJTI}, {test: broker/internal/e2e TestRevocationClosesSessionsAndKeepsThemOut}, {test: broker/internal/e2e TestWorkerWithOneMinuteTokensHoldsALeaseUntilItIsRevoked}, {test: broker/internal/e2e TestSessionCannotChangeToARevokedToken}]}
  A-65: {proof: [{test: broker/revocation TestRevocationSurvivesAPowerCutAndARestore}, {test: broker/revocation TestMalformedRowFailsTheStartAndStaysRevokedInASalvage}, {test: broker/revocation TestQuotaDoesNotStopARevocation}, {test: broker/revocation TestUnknownFamilyIsRejected}, {test: broker/internal/e2e TestRevocationClosesSessionsAndKeepsThemOut}]}
  A-66: {proof: [{test: broker/revocation TestRevocationEndsButIsNeverShortened}, {test: broker/revocation TestLimitHasAWayOut}]}
  A-67: {proof: [{test: broker/cmd/fitzd TestRestoreCarriesRevocationsOverOrSaysThatTheyAreLost}]}
  A-70: {proof: [{test: broker/internal/host TestNamedTokensAreReadStrictlyAndNeverQuoted}, {test: broker/internal/e2e TestConsoleSessionStaysWithinItsAdminToken}]}
  A-71: {proof: [{test: broker/internal/e2e TestEveryPathHasItsLeastRole}, {test: broker/internal/e2e TestFollowerAndLeaderBothApplyRoles}]}
  A-72: {proof: [{test: broker/internal/e2e TestTokenForOneFamilyNeitherSeesNorChangesAnother}]}
  A-73: {proof: [{test: broker/internal/e2e TestConsoleSessionStaysWithinItsAdminToken}, {test: broker/internal/e2e TestAnonymousConsoleSessionIsOnlyForItsFamily}]}
  A-74: {proof: [{test: broker/internal/e2e TestAdminInterfaceWithoutTokenHidesTenants}, {test: broker/internal/e2e TestOneListenerThatAuthenticatesHidesTenants}]}
  A-75: {proof: [{test: broker/internal/e2e TestAuditNamesWhoDidWhat}]}
  A-76: {proof: [{test: broker/internal/e2e TestAuditNamesWhoDidWhat}, {test: broker/audit TestValuesCannotForgeOrSwellALine}]}
  A-77: {proof: [{test: broker/audit TestFloodIsSummedUpAndHidesNobodyElse}, {test: broker/audit TestSourcesBeyondTheLimitAreCountedForTheirFamily}, {test: broker/audit TestRoutineRequestsGetOneLineASecondForEachRoute}, {test: broker/audit TestRepeatedDefinitionsHideNoOtherRoute}]}
  A-78: {proof: [{test: broker/internal/e2e TestAuditNamesWhatRemovesDataOrOutlivesItsMaker}, {test: broker/internal/e2e TestAuditOfEveryAdminPathNamesItsTenant}, {test: codegen TestEveryOperationAndAdminPathDeclaresItsAudit}]}
  # cluster.md
  CL-01: {proof: [{test: broker/cluster TestBufferedWriteWaitsForAMajority}, {test: broker/internal/e2e TestLossWindowWaitsForTheCommit}, {test: broker/cluster TestLargeWritesAndMessagesPassThroughAFollower}, {test: broker/cluster TestSimulation}, {test: internal/dev/e2e/clustertest TestRandomFaults}]}
  CL-02: {proof: [{test: broker/cluster TestAcknowledgedWriteSurvivesAPowerCutEverywhere}, {test: broker/cluster/replica TestPayloadIsFoundByDescriptorNotByIndex}]}
  CL-03: {proof: [{test: broker/cluster TestDataAndAppliedIndexAreOneWrite}, {test: broker/cluster TestUncommittedWriteIsNeverApplied}, {test: broker/cluster TestSnapshotSurvivesAPowerCutAtEachWrite}]}
  CL-04: {proof: [{test: broker/cluster TestRecoveredClusterServesWithTwoOfThreeNodes}, {test: broker/cluster TestWipedNodeHasNoVote}, {test: broker/cluster TestNewClusterServesOnceAllNodesVote}, {test: broker/cluster TestWrongDirectoriesAreRejected}, {test: internal/dev/e2e/clustertest TestLinesArriveOnceWhileNodesAreKilled}]}
  CL-05: {proof: [{test: broker/cluster TestLifetimeLoadsWhatEarlierLeadersCommitted}, {test: broker/cluster/replica TestEndedLifetimeSeesNoLaterWrite}, {test: broker/internal/e2e TestEndedLifetimeReportsNoSuccess}]}
  CL-06: {proof: [{test: broker/cluster TestReplacedLeaderServesNoStaleRead}, {test: internal/dev/e2e/clustertest TestRandomFaults}]}
  CL-07: {proof: [{test: broker/cluster TestReplacedLeaderServesNoStaleRead}]}
  CL-08: {proof: [{test: broker/internal/e2e TestHorizonIsCommittedBeforeGrantAndRenewal}, {test: broker/internal/e2e TestHorizonIsWhatHoldersTrust}, {test: broker/internal/e2e TestDrainClearsTheHorizonWithoutHolders}]}
  CL-09: {proof: [{test: broker/internal/e2e TestNoGrantUntilTheHorizonHasPassed}, {test: broker/internal/e2e TestHorizonIsLoweredOnlyAfterItHasPassed}, {test: internal/dev/e2e/clustertest TestRandomFaults}]}
  CL-10: {proof: [{test: broker/internal/e2e TestFencingTokensGrowOverFailovers}, {test: broker/internal/e2e TestTokenBlockIsCommittedBeforeTheQueuedReply}, {test: broker/internal/e2e TestFencingTokensGrowWithoutAStoredBlock}]}
  CL-11: {proof: [{test: broker/cluster TestFollowerResetsItsClientsWhenTheLeaderChanges}, {test: broker/cluster TestConnectionIsHeldWithoutALeaderAndThenReset}, {test: broker/cluster TestLostRelayIsNoProofThatTheClientHasClosed}, {test: broker/cluster/link TestRelayTellsTheClientsEndFromALostLink}]}
  CL-12: {proof: [{test: broker/cluster TestHeartbeatsDoNotWaitBehindAppends}, {test: broker/cluster/link TestEachNodeMustProveItsName}, {test: broker/cluster TestNodeOfAnotherClusterIsRejected}, {test: broker/cluster TestDuplicateNameIsRejected}, {test: broker/config TestInvalidClusterIsOneLine}, {test: internal/dev/e2e/clustertest TestInvalidSetupsAreRejectedAndChangeNothing}]}
  CL-13: {proof: [{test: broker/cluster TestLeaderWhoseDiskHangsStepsDown}, {test: broker/cluster TestNodeThatIsLowOnSpaceNeitherLeadsNorTakesEntries}, {test: broker/cluster TestSpaceIsThatOfAMajority}, {test: internal/dev/e2e/clustertest TestRandomFaults}]}
  CL-30: {proof: [{test: broker/cluster TestBootstrapWaitsForEveryListedNode}, {test: broker/cluster TestBootstrapNeverFoundsASecondCluster}, {test: broker/cluster TestBootstrapNeedsEqualLists}, {test: broker/cluster TestBootstrapSurvivesACrashAtAnyMoment}]}
  CL-14: {proof: [{test: broker/cluster TestAcknowledgedFileSurvivesAPowerCutAndTheLossOfTheLeader}, {test: broker/cluster TestFileIsCopiedWhileItIsUploaded}, {test: broker/cluster TestUploadWaitsForAMajorityWhileOtherWritesGoOn}, {test: broker/cluster TestUploadNeedsNoMoreThanAMajority}, {test: broker/cluster TestFileStaysOutOfAFollowersReserve}, {test: broker/cluster TestFileOfAnEarlierLeaderCannotBeNamed}, {test: broker/cluster TestSimulation}]}
  CL-15: {proof: [{test: broker/cluster TestNodeThatWasDownFetchesItsFilesAndLeads}, {test: internal/dev/e2e/clustertest TestAttachmentOutlastsEveryNodeThatHadItWhenItWasSent}]}
  CL-16: {proof: [{test: broker/cluster TestLeaderThatLacksAFileHandsOverBeforeItServes}, {test: broker/cluster TestLearnerVotesOnlyWithItsFiles}, {test: broker/cluster TestFileThatNoNodeHasFailsOnlyItsRead}]}
  CL-17: {proof: [{test: broker/cluster TestFollowersRemoveFilesWithoutAnOwner}, {test: broker/cluster TestFollowerKeepsAFileThatCanStillBeNamed}, {test: broker/cluster TestNoCrashBringsBackTheOwnerOfARemovedFile}]}
  CL-18: {proof: [{test: broker/cluster TestCorruptBlocksAreRepairedFromOtherNodes}]}
  CL-19: {proof: [{test: broker/cluster TestWeakerListenerOfTheLeaderAdmitsNobody}, {test: broker/cluster TestTokensAreSwitchedOnWithoutLockingClientsOut}, {test: broker/cluster TestMismatchClosesTheLivePageButNotTheAdminAPI}, {test: broker/cluster/link TestPolicyIsMetOnlyByAnEqualOrStricterOne}]}
  CL-20: {proof: [{test: broker/cluster/agreement TestEveryNodeNamesTheSameDifferences}, {test: broker/cluster/agreement TestDigestsCompareMeanings}, {test: broker/cluster/agreement TestDigestsConfirmNoSecret}, {test: broker/cluster/agreement TestUpgradeIsNoDifferenceInProtectConnectors}]}
  CL-21: {proof: [{test: broker/cluster/agreement TestTimesOfTheFirstNode}, {test: broker/cluster TestNodeWithAWrongClockIsReportedAndGetsNoHandover}, {test: broker/cluster TestWinnerWithAWrongClockHandsOverBeforeItServes}, {test: broker/cluster TestLeaderWhoseClockStepsHandsOverAndDeletesNothing}]}
  CL-22: {proof: [{test: broker/cluster/agreement TestSlowLinksAreNoWrongClock}, {test: broker/cluster TestOfTwoNodesTheEarlierClockExpiresData}, {test: broker/cluster TestOfTwoNodesTheLaterClockStartsLifetimes}]}
  CL-23: {proof: [{test: broker/cluster TestRetentionPausesWithoutAMajorityForTheRules}]}
  CL-24: {proof: [{test: broker/cluster TestRestartedNodeIsNeitherReadyNorPreferredWithoutItsIndex}, {test: broker/cluster TestRestartedNodeIsReadyOnlyWithTheEntriesThatItMissed}, {test: broker/cluster TestRestartedNodeIsReadyOnlyWithItsFiles}, {test: broker/cluster TestReadinessDoesNotFlapUnderLoad}, {test: broker/cluster TestFullDiskCountsOnlyWhileItStopsEntries}, {test: broker/cluster TestFollowerWithASlowDiskStaysUnreadyAndWarns}, {test: broker/cluster TestFollowerIsReadyOnlyOnceItsLeaderServes}]}
  CL-25: {proof: [{test: broker/cluster TestSlowFsyncsElectALeader}, {test: broker/cluster TestStallOfUnderASecondCausesNoFailover}, {test: broker/cluster TestElectionTimeoutIsASetting}, {test: broker/cluster TestWritesResumeWithinThreeSecondsOfALeadersDeath}]}
  CL-26: {proof: [{test: broker/cluster TestCatchUpIsSentOnce}, {test: broker/cluster TestCatchUpIsSentOnceAfterAMinuteOfCongestion}, {test: broker/cluster TestCatchUpIsSentOnceAcrossAHandover}, {test: broker/cluster/replica TestBacklogIsAppliedInSmallWrites}]}
  CL-27: {proof: [{test: broker/cluster TestClusterFormsAndRelaysWithSlowDNS}, {test: broker/cluster TestClusterReconnectsWithoutDNS}, {test: broker/cluster TestClusterRestartsWithoutDNS}, {test: broker/cluster TestNewAddressesReplaceTheStoredOnes}, {test: broker/cluster TestNodesThatSwapAddressesWaitForDNS}]}
  CL-28: {proof: [{test: internal/dev/e2e/quictest TestFollowerRelaysStreamsWithTheClientKey}, {test: broker/cluster/link TestQUICIsRelayedOnlyToAnEqualListener}]}
  CL-29: {proof: [{test: broker/cluster TestNodeWithAnOlderFormatIsToldWhy}, {test: broker/cluster TestUnlistedNodeWaitsAndEveryNodeSaysWhy}, {test: broker/cluster TestStrangersCannotHideARefusedMember}]}
  CL-31: {proof: [{test: broker/cluster TestNodeBesideOlderProgramsExitsAndHarmsNothing}, {test: broker/cluster TestOlderClusterIsUpgradedWithAllNodesTogether}, {test: broker/cluster TestOlderClusterIsUpgradedTogetherAfterTheLossOfADisk}, {test: broker/cluster TestNodeThatWasLeftOutOfAnUpgradeStopsIt}]}
  # commit.md
  X-01: {proof: [{scenario: commit/COMMIT-PARTS}, {test: broker/commit TestAllOrNothing}, {test: broker/commit TestPowerCutLeavesEachCommitWholeOrAbsent}, {test: broker/commit TestFullDiskLetsACommitRemove}]}
  X-02: {proof: [{scenario: commit/COMMIT-PARTS}, {scenario: commit/COMMIT-DENIED}, {test: broker/commit TestAllOrNothing}]}
  X-03: {proof: [{test: broker/commit TestUploadedCommitIsAllOrNothing}, {scenario: commit/COMMIT-PARTS}, {test: broker/commit TestAllOrNothing}]}
  X-04: {proof: [{scenario: kv/KV-WAITING}, {test: broker/commit TestWaitsHoldingNothing}, {test: broker/commit TestKeepsItsTurn}]}
  X-05: {proof: [{scenario: commit/COMMIT-PARTS}, {test: broker/commit TestAJobTakesEffectOnce}]}
  X-06: {proof: [{scenario: commit/COMMIT-FENCE}, {scenario: commit/COMMIT-DENIED}]}
  X-10: {proof: [{scenario: commit/SYNC-LEVELS}, {scenario: commit/SYNC-KILL}, {test: broker/commit TestPowerCutKeepsAllBeforeASync}, {test: broker/commit TestSyncWaitsForTheStore}]}
  X-11: {proof: [{scenario: commit/SYNC-LEVELS}, {scenario: commit/SYNC-UNREACHABLE}, {test: broker/commit TestSyncNeverWeakensALevel}]}
  X-12: {proof: [{scenario: commit/SYNC-LEVELS}, {test: broker/commit TestSyncWaitsForTheStore}, {test: broker/commit TestSyncOnAFullDisk}]}
  X-20: {proof: [{scenario: commit/COMMIT-SDK-PARTS}, {scenario: commit/COMMIT-SDK-INVALID}]}
  X-21: {proof: [{scenario: commit/COMMIT-SDK-PARTS}, {scenario: commit/COMMIT-SDK-OUTCOMES}]}
  X-22: {proof: [{scenario: commit/COMMIT-SDK-REJECTED}]}
  X-23: {proof: [{scenario: commit/COMMIT-SDK-FENCE}]}
  X-24: {proof: [{scenario: commit/COMMIT-SDK-HANDLER}, {scenario: commit/COMMIT-SDK-RECEIVED}, {scenario: commit/COMMIT-SDK-KEEP}]}
  X-25: {proof: [{scenario: commit/SYNC-SDK}]}
  X-26: {proof: [{scenario: queue/OUTBOX-SDK-FULL}]}
  X-27: {proof: [{scenario: queue/OUTBOX-SDK-ORDER}, {scenario: queue/OUTBOX-SDK-IDLE}]}
  X-28: {proof: [{scenario: queue/OUTBOX-SDK-OUTAGE}]}
  X-29: {proof: [{scenario: queue/OUTBOX-SDK-CLOSE}, {scenario: queue/OUTBOX-SDK-ORDER}, {scenario: queue/OUTBOX-SDK-FULL}]}
  # compat.md
  C-01: {proof: [{scenario: kv/KV-CHECKS}]}
  C-02: {proof: [{scenario: kv/KV-SCAN}]}
  C-03: {proof: [{scenario: kv/KV-CHECKS}, {scenario: kv/KV-NOTIFY}]}
  C-04: {proof: [{scenario: queue/QUEUE-ORDER}]}
  C-05: {proof: [{scenario: compat/C-05-NO-WAIT}]}
  C-06: {proof: [{scenario: stream/STREAM-SCOPES}]}
  C-07: {proof: [{scenario: compat/C-07-EMPTY-OWNER}, {scenario: client/HANDLE-OWNER}]}
  C-08: {proof: [{scenario: stream/STREAM-APPEND}]}
  C-09: {proof: [{scenario: queue/QUEUE-PLAIN}, {scenario: stream/STREAM-PLAIN}, {scenario: schedule/SCHEDULE-PLAIN}, {test: broker/internal/e2e TestErrorFormsOfDurableDomains}]}
  C-10: {proof: [{scenario: compat/C-10-GENERATION-A}, {scenario: session/W-31-ANY-FIRST-RECORD}, {scenario: compat/HELLO-OFF}]}
  C-11: {proof: [{scenario: compat/C-11-SEVERAL-RECORDS}, {scenario: compat/C-10-GENERATION-A}]}
  C-12: {proof: [{scenario: compat/C-12-ANY-TOKEN}]}
  C-20: {proof: [{scenario: wire/W-13-LARGEST-REPLY}]}
  C-21: {proof: [{test: broker/session TestMessagesAreWrittenWhole}]}
  C-22: {proof: [{scenario: compat/C-11-SEVERAL-RECORDS}, {scenario: wire/W-12-ONE-RECORD}]}
  C-23: {proof: [{scenario: session/W-40-ORDER}, {scenario: session/W-42-DEFERRED}, {scenario: queue/QUEUE-UNLABELLED}, {scenario: storage/STORAGE-PIPELINE}]}
  C-24: {proof: [{scenario: session/W-42-DEFERRED}]}
  C-25: {proof: [{scenario: session/W-34-REFUSED-CONNECT}, {test: broker/session TestRefusedConnectClosesAtOnce}]}
  C-26: {proof: [{scenario: session/W-30-CONNECT-TIMEOUT}, {test: broker/internal/e2e TestFleetComesBack}, {scenario: session/W-37-DRAIN}, {scenario: session/W-38-BACKLOG}]}
  C-27: {later: runs of the existing clients}
  C-28: {proof: [{scenario: compat/C-28-PING}, {scenario: wire/W-23-FRAGMENTS}]}
  C-29: {proof: [{scenario: compat/C-33-IDS}, {scenario: compat/C-10-GENERATION-A}, {scenario: kv/KV-TRANSACTIONS}, {scenario: stream/STREAM-PLAIN}]}
  C-30: {proof: [{scenario: stream/STREAM-PLAIN}]}
  C-31: {proof: [{scenario: compat/C-33-IDS}]}
  C-32: {proof: [{scenario: session/W-45-FRAME-ORDER}]}
  C-33: {proof: [{scenario: compat/C-33-IDS}, {scenario: queue/QUEUE-ORDER}]}
  C-34: {proof: [{scenario: queue/QUEUE-NOTIFY}]}
  C-35: {proof: [{test: broker/auth TestClausesA13AndA14}]}
  C-36: {proof: [{scenario: rpc/RPC-REFUSED}]}
  C-37: {proof: [{scenario: compat/C-05-NO-WAIT}]}
  C-38: {proof: [{scenario: queue/QUEUE-BOUNDS}]}
  C-39: {proof: [{scenario: compat/C-39-PATHS}, {test: broker/internal/e2e TestAddressesFileAndLocalhost}]}
  C-40: {proof: [{scenario: client/HANDLE-WHOLE-SECONDS}, {scenario: client/CLIENT-CONNECT}, {scenario: client/HANDLE-OWNER}]}
  C-50: {later: runs of the existing clients}
  C-51: {later: runs of the existing clients}
  C-52: {later: runs of the existing clients}
  C-53: {later: runs of the existing clients}
  C-54: {later: runs of the existing clients}
  C-55: {later: runs of the existing clients}
  C-56: {later: runs of the existing clients}
  C-57: {later: runs of the existing clients}
  C-58: {proof: [{scenario: stream/STREAM-PLAIN}, {test: broker/internal/e2e TestErrorFormsOfDurableDomains}]}
  C-70: {later: runs of the existing clients}
  C-71: {later: runs of the existing clients}
  C-72: {later: runs of the existing clients}
  C-73: {later: runs of the existing clients}
  C-59: {proof: [{scenario: compat/C-59-NO-EXTENSIONS}, {scenario: compat/C-10-GENERATION-A}]}
  C-60: {proof: [{scenario: auth/A-06-ENDINGS}, {scenario: client/CLIENT-PROXY}, {test: sdk-templates/go/package/tests TestHostileBroker}]}
  C-61: {proof: [{scenario: client/CLIENT-UNSUPPORTED}]}
  # errors.md
  E-01: {proof: [{test: codegen/golang/wiretest TestRefusals}, {test: codegen/golang/wiretest TestSuccessIsNoRefusal}, {scenario: client/HOSTILE-REPLIES}]}
  E-02: {proof: [{test: codegen/golang/wiretest TestRefusals}, {scenario: client/ERROR-LAYOUTS}]}
  E-03: {proof: [{test: codegen/golang/wiretest TestRefusals}, {test: broker/lease TestRefusalsShowNoToken}, {test: sdk-templates/go/runtime/pattern TestErrorTexts}]}
  E-04: {proof: [{test: codegen/golang/wiretest TestCodes}, {test: codegen/golang/wiretest TestRefusals}, {scenario: client/ERROR-LAYOUTS}]}
  E-05: {proof: [{test: codegen/golang/wiretest TestRefusals}, {scenario: client/ERROR-LAYOUTS}]}
  E-10: {proof: [{test: broker/lease TestCommandDeadline}, {test: broker/lease TestPausedFamily}]}
  E-11: {proof: [{test: broker/stream TestDeadlinesOnAStalledDisk}, {test: broker/kv TestDeadline}, {test: broker/cmd/fitzd TestSlowFlush}]}
  E-12: {proof: [{test: broker/lease TestStop}, {test: broker/lease TestStopBesideAPage}]}
  # flow-lives.md
  Q-241: {proof: [{test: broker/queue TestGracefulCancelOfAJobWithoutAFlow}, {test: broker/queue TestGracefulCancelWakesDelayedAndDeadJobs}]}
  Q-242: {proof: [{test: broker/queue TestChildrenCleanUpBeforeTheirParent}, {test: broker/queue TestGracefulCancelRecallsARunningFlow}]}
  Q-243: {proof: [{test: broker/queue TestGracefulCancelEndsTheNextCall}, {test: broker/queue TestChildrenCleanUpBeforeTheirParent}]}
  Q-244: {proof: [{test: broker/queue TestGracefulCancelEndsTheNextCall}, {test: broker/queue TestChildrenOfACleanUpContinue}]}
  Q-261: {proof: [{test: broker/queue TestShieldedWaitOutlastsACancel}, {test: broker/queue TestCancelSparesShieldedChildren}]}
  Q-245: {proof: [{test: broker/queue TestRestartReplacesBodyAndSteps}, {test: broker/queue TestRestartRejectsUnfinishedChildren}, {test: broker/queue TestRestartDoesNotEscapeACancel}]}
  Q-246: {proof: [{test: broker/queue TestRestartRejectsAnOlderGeneration}]}
  Q-247: {proof: [{test: broker/queue TestUntakenSignalsOutlastARestart}, {test: broker/queue TestSuccessorInheritsUntakenSignals}]}
  Q-248: {proof: [{test: broker/queue TestExactSignalAnswersOneWait}]}
  Q-249: {proof: [{test: broker/queue TestWaitUntilUsesTheClockOfItsJob}]}
  Q-250: {proof: [{test: broker/queue TestStoppingWorkerHandsOver}]}
  Q-251: {proof: [{test: broker/queue TestRunStaysThroughAShortWait}, {test: broker/queue TestStayEnds}]}
  Q-252: {proof: [{test: broker/queue TestStepResultsListsSeveralSteps}]}
  Q-253: {proof: [{test: conformance/flows TestGracefulCancel}, {test: conformance/flows TestCleanUpSurvivesKills}]}
  Q-254: {proof: [{test: conformance/flows TestGracefulCancel}]}
  Q-262: {proof: [{test: conformance/flows TestShieldedFlow}]}
  Q-255: {proof: [{test: conformance/flows TestRestart}]}
  Q-256: {proof: [{test: conformance/flows TestClock}]}
  Q-257: {proof: [{test: conformance/flows TestWorkerHandsOverAtSIGTERM}]}
  Q-258: {proof: [{test: conformance/flows TestLongLoopStaysInItsWorker}]}
  Q-259: {proof: [{test: conformance/flows TestReplayReadsResultsTogether}, {test: conformance/flows TestConcurrentStepsShareFsyncs}]}
  Q-260: {proof: [{test: sdk-templates/go/package/tests TestHooksCompose}]}
  # flow-scope.md
  Q-170: {proof: [{test: conformance/flows TestScope}]}
  Q-177: {proof: [{test: conformance/flows TestScope}]}
  Q-171: {proof: [{test: conformance/flows TestScope}]}
  Q-172: {proof: [{test: conformance/flows TestScope}]}
  Q-173: {proof: [{test: conformance/flows TestScope}, {test: conformance/flows TestFlowsInFlightSurviveAnUpgrade}]}
  Q-174: {proof: [{test: conformance/flows TestScope}, {test: conformance/flows TestPollingTakesAFewRequestsARound}]}
  Q-230: {proof: [{test: conformance/flows TestJournal}, {test: conformance/flows TestLostRequestsOfAFlowAreResent}]}
  Q-231: {proof: [{test: conformance/flows TestJournal}, {test: conformance/flows TestRandomFlowsSurviveKills}]}
  Q-232: {proof: [{test: conformance/flows TestJournal}, {test: conformance/flows TestRandomFlowsSurviveKills}]}
  Q-233: {proof: [{test: conformance/flows TestJournal}]}
  Q-234: {proof: [{test: conformance/flows TestJournal}, {test: conformance/flows TestFlowsInFlightSurviveAnUpgrade}]}
  Q-235: {proof: [{test: sdk-templates/go/package/tests TestPanicOrExitInAFunctionFailsTheAttempt}]}
  Q-175: {proof: [{test: conformance/flows TestScope}]}
  Q-176: {proof: [{test: conformance/flows TestScope}]}
  Q-178: {proof: [{test: conformance/flows TestScope}]}
  Q-179: {proof: [{test: fitztest TestRunFlowSkipsTimesAndSendsSignals}, {test: fitztest TestRunFlowSaysWhereAFlowIsStuck}, {test: fitztest TestRunFlowReportsAMisspelledSignal}]}
  # flows.md
  Q-130: {proof: [{scenario: queue/FLOW-SIGNALS}, {scenario: queue/FLOW-TIMEOUT}, {test: broker/queue TestFirstValueOfAStepOutlastsRetriesAndRestarts}, {test: broker/queue TestStandbyFollowsSteps}]}
  Q-131: {proof: [{scenario: queue/FLOW-SIGNALS}, {test: broker/queue TestStepIsNeitherSeenNorWakesBeforeItIsDurable}]}
  Q-132: {proof: [{scenario: queue/FLOW-SIGNALS}, {scenario: queue/FLOW-TIMEOUT}, {test: broker/queue TestJobWithASuccessorIsCancelledInsteadOfWaitingForAStep}, {test: broker/queue TestAwaitOfAStepFreesTheGroupOfACancelledJob}]}
  Q-133: {proof: [{scenario: queue/FLOW-SIGNALS}, {scenario: queue/FLOW-TIMEOUT}, {scenario: queue/FLOW-GROUP}, {test: broker/queue TestJobThatWaitsForAStepExpiresAndCanBeRetried}, {test: broker/queue TestWokenJobsGoAheadOfTheBacklog}]}
  Q-134: {proof: [{scenario: queue/FLOW-SIGNALS}, {scenario: queue/FLOW-CHILDREN}, {scenario: queue/FLOW-LIMITS}, {test: broker/queue TestStepsAndResultsArePagedInOrder}]}
  Q-160: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestFailureIsTheResultOfItsStep}]}
  Q-161: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestSignalsGoToSuccessiveWaits}, {test: broker/queue TestSignalsLeaveHalfOfTheSteps}]}
  Q-162: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestFirstDoneStepStaysTheWinner}]}
  Q-163: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestSuspensionResetsAttemptsOnRequest}]}
  Q-164: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestEndWaitEndsOnlyADeadline}]}
  Q-165: {proof: [{scenario: queue/FLOW-SCOPE}, {test: broker/queue TestFailureIsListedWhereTheHandlerGotIt}]}
  Q-166: {proof: [{scenario: queue/FLOW-OLD-HANDLER}, {test: broker/queue TestOldHandlerHandsBackAJobOfTheScope}, {test: broker/queue TestOldWorkerHandsBackAJobWithALargeValue}]}
  Q-167: {proof: [{scenario: queue/FLOW-OLD-HANDLER}, {scenario: queue/FLOW-JOURNAL-FORGET}, {test: broker/queue TestUntakenSignalIsLogged}, {test: broker/queue TestMarksOfSignalsAreStored}]}
  Q-226: {proof: [{scenario: queue/FLOW-JOURNAL}, {test: broker/queue TestEntriesShareTheFsyncOfTheNextWrite}, {test: broker/queue TestOlderFormatIgnoresEntries}]}
  Q-227: {proof: [{scenario: queue/FLOW-DIVERGED}, {test: broker/queue TestDivergedJobBacksOffWithoutAnAttempt}, {test: broker/queue TestDivergenceEndsWithAnotherOutcome}]}
  Q-228: {proof: [{scenario: queue/FLOW-JOURNAL-FORGET}, {test: broker/queue TestRetryNowForgetsAllJournalsOfItsQueueOrGroup}]}
  Q-236: {proof: [{test: broker/queue TestEveryThirdRunOfADivergedJobWaitsForNoLateEntry}]}
  Q-135: {proof: [{scenario: queue/FLOW-CHILDREN}, {scenario: queue/FLOW-SDK-SENDS}]}
  Q-136: {proof: [{scenario: queue/FLOW-AFTER}, {scenario: queue/FLOW-SDK-SENDS}, {test: broker/queue TestCommitWithAnInvalidStepStoresNothing}]}
  Q-137: {proof: [{scenario: queue/FLOW-TIMEOUT}, {scenario: queue/FLOW-AFTER}, {test: broker/queue TestParentSeesTheSameFailuresInEveryRun}]}
  Q-138: {proof: [{scenario: queue/FLOW-CHILDREN}, {scenario: queue/FLOW-FAILURES}, {test: broker/queue TestResultOfAChildIsStoredOnAFullDisk}]}
  Q-139: {proof: [{scenario: queue/FLOW-FAILURES}]}
  Q-140: {proof: [{scenario: queue/FLOW-FAILURES}, {test: broker/queue TestDeadChildKillsItsAncestorsUntilItIsRetried}, {test: broker/queue TestParentStaysDeadWhileItsUniqueKeyIsTaken}]}
  Q-141: {proof: [{scenario: queue/FLOW-FAILURES}, {test: broker/queue TestChildrenOfManyStepsAreCancelledInSlices}]}
  Q-142: {proof: [{scenario: queue/FLOW-GROUP}]}
  Q-143: {proof: [{scenario: queue/FLOW-LIMITS}, {test: broker/queue TestJobOfAFullQueueHasLimitedRoomForCheckpoints}, {test: broker/queue TestHandlerRepeatsItsStepsInFullStorage}]}
  Q-144: {proof: [{scenario: queue/FLOW-DENIED}]}
  Q-145: {proof: [{scenario: queue/FLOW-CHILDREN}]}
  Q-146: {proof: [{scenario: queue/FLOW-ROOM}, {test: broker/queue TestBacklogOfFlowsDrainsAtEveryLimit}, {test: broker/queue TestRoomModel}, {test: broker/queue TestFlowsEndTwoAtATimeBeyondTheSpare}, {test: broker/queue TestStepBooksItsValueAndIsStoredWhateverItsSize}, {test: broker/queue TestChildWaitsForTheRoomOfItsResultBeforeItRuns}, {test: broker/queue TestBacklogOfFlowsDrainsFromADiskThatSendsHaveFilled}, {test: broker/queue TestFlowThatSendsChildrenWithoutEndIsStopped}]}
  Q-147: {proof: [{scenario: queue/FLOW-ROOM}, {test: broker/queue TestJobWaitsForRoomWithoutAnAttemptAndTheQueueSaysWhy}, {test: broker/queue TestWaitForRoomEndsLikeAnyDelay}, {test: broker/queue TestJobWhoseSendIsRejectedWaitsForRoomWithoutAnAttempt}, {test: broker/queue TestJobsThatSendToTheirOwnFullQueueAllEnd}, {test: broker/queue TestJobWhoseCommitIsRejectedWaitsForRoom}, {test: broker/queue TestJobWhoseSendOrCommitMeetsAFullDiskWaitsForSpace}, {test: broker/queue TestRetryUsesAnAttemptUnlessRoomForItsOwnSendWouldHelp}]}
  # flows.md, SDKs
  Q-150: {proof: [{scenario: queue/FLOW-SDK-RECEIVED}]}
  Q-151: {proof: [{scenario: queue/FLOW-SDK-RECEIVED}]}
  Q-152: {proof: [{scenario: queue/FLOW-SDK-RESEND}, {test: conformance/flows TestLostRequestsOfAFlowAreResent}]}
  Q-153: {proof: [{scenario: queue/FLOW-SDK-SENDS}]}
  Q-154: {proof: [{test: sdk-templates/go/package/tests TestTypedFlowDecodesStepsSignalsAndResults}, {test: sdk-templates/go/adapters/fitzotel TestOneTraceRunsThroughAFlow}]}
  Q-155: {proof: [{test: conformance/flows TestLostRequestsOfAFlowAreResent}, {test: conformance/flows TestInterruptedFlowUndoesNothing}]}
  Q-157: {proof: [{test: conformance/flows TestScope}]}
  # kv.md
  K-01: {proof: [{scenario: kv/KV-CHECKS}, {scenario: kv/KV-DENIED}, {scenario: storage/STORAGE-KILL}, {test: broker/kv TestPersistence}]}
  K-02: {proof: [{scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestIsolation}]}
  K-03: {proof: [{scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestIsolation}, {test: broker/kv TestScanWhileOthersWrite}]}
  K-04: {proof: [{scenario: kv/KV-SCAN}, {scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestIsolation}, {test: broker/kv TestScanBounds}]}
  K-05: {proof: [{scenario: kv/KV-CHECKS}, {test: broker/kv TestIsolation}]}
  K-06: {proof: [{scenario: kv/KV-CHECKS}, {test: broker/kv TestIsolation}]}
  K-07: {proof: [{scenario: kv/KV-SIZES}, {test: broker/kv TestSizes}]}
  K-08: {proof: [{scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestOrderOfChecks}]}
  K-09: {proof: [{scenario: kv/KV-CHECKS}, {scenario: kv/KV-SCAN}, {test: broker/kv TestOrderOfChecks}, {test: broker/kv TestScanBounds}]}
  K-10: {proof: [{scenario: kv/KV-SCAN}, {test: broker/kv TestScanBounds}]}
  K-11: {proof: [{scenario: kv/KV-SCAN}, {scenario: kv/KV-SIZES}, {test: broker/kv TestScanBounds}, {test: broker/kv TestSizes}]}
  K-12: {proof: [{scenario: kv/KV-SCAN}, {test: broker/kv TestScanWhileOthersWrite}]}
  K-13: {proof: [{scenario: kv/KV-SCAN}, {test: broker/kv TestNarrowLimit}]}
  K-14: {proof: [{scenario: kv/KV-ENDS}, {test: broker/kv TestIdleAndAge}, {test: broker/kv TestSessionEndsWhileItsBeginWaits}]}
  K-15: {proof: [{scenario: kv/KV-BOUNDS}, {test: broker/kv TestTransactionsLeftOpen}]}
  K-16: {proof: [{scenario: kv/KV-BOUNDS}, {test: broker/kv TestBudget}]}
  K-17: {proof: [{test: broker/kv TestDeadline}, {test: broker/kv TestEndThatIsNotAccepted}, {scenario: storage/STORAGE-FULL}]}
  K-18: {proof: [{scenario: storage/STORAGE-KILL}, {test: broker/kv TestPersistence}, {test: broker/store TestPowerCut}]}
  K-19: {proof: [{scenario: kv/KV-NOTIFY}, {test: broker/kv TestNotify}]}
  K-20: {proof: [{scenario: kv/KV-DENIED}, {scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestIsolation}]}
  K-21: {proof: [{scenario: storage/STORAGE-PIPELINE}, {test: broker/kv TestBeginWaitsForTheCommit}, {test: broker/kv TestSessionEndsWhileItsBeginWaits}]}
  K-22: {proof: [{scenario: kv/KV-NOTIFY}, {scenario: kv/KV-TRANSACTIONS}, {test: broker/kv TestIsolation}, {test: broker/kv TestNotify}]}
  K-23: {proof: [{scenario: kv/KV-BOUNDS}, {scenario: kv/KV-CHECKS}, {test: broker/kv TestOrderOfChecks}]}
  K-24: {proof: [{scenario: kv/KV-BOUNDS}, {test: broker/kv TestTotalBytes}]}
  K-25: {proof: [{scenario: kv/KV-ENDS}, {test: broker/kv TestIdleAndAge}, {test: broker/kv TestAgePassesDuringAnOperation}]}
  K-40: {proof: [{scenario: kv/KV-ONE-REQUEST}, {test: broker/kv TestWritesShareAFlushAndShowNothingEarly}, {test: broker/store TestVersionsAreLinearizable}]}
  K-41: {proof: [{scenario: kv/KV-ONE-REQUEST}, {test: broker/kv TestWriteLimits}, {test: broker/kv TestWritesShareAFlushAndShowNothingEarly}]}
  K-42: {proof: [{scenario: kv/KV-ONE-REQUEST}, {test: broker/kv TestVersionsAndConditions}, {test: broker/kv TestLegacyKeys}, {test: broker/store TestVersionsAreLinearizable}]}
  K-43: {proof: [{scenario: kv/KV-ONE-REQUEST}, {test: broker/kv TestConditionSeesAWriteDuringItsRead}, {test: broker/store TestVersionsAreLinearizable}]}
  K-44: {proof: [{scenario: kv/KV-ONE-REQUEST}, {test: broker/kv TestExpiry}, {test: broker/kv TestSweepSparesAKeyThatIsWrittenMeanwhile}]}
  K-45: {proof: [{scenario: kv/KV-WAITING}, {test: broker/kv TestWritersAreServedInTurn}, {test: broker/kv TestWaitingWritersAreBounded}]}
  K-46: {proof: [{scenario: kv/KV-WAITING}, {test: broker/kv TestBeginIsNotStarvedByTheLine}, {test: broker/commit TestBeginDoesNotTakeTheTurnOfACommit}]}
  K-50: {proof: [{scenario: kv/KV-CHANGES}, {test: broker/kv TestChangesFollowEveryWrite}, {test: broker/kv TestWatcherWaitsForItsOwnPrefix}, {test: broker/kv TestWatcherSeesOnlyWhatIsDone}, {test: broker/kv TestViewEqualsAScanUnderPowerCuts}, {test: broker/cluster TestSimulation}]}
  K-51: {proof: [{scenario: kv/KV-CHANGES}, {test: broker/kv TestResets}, {test: broker/kv TestWatchesAreBounded}, {test: broker/kv TestParkedRequestsAreBounded}]}
  K-52: {proof: [{scenario: kv/KV-INCREMENT}, {test: broker/kv TestGetMany}, {test: broker/kv TestGetManyEndsWithItsReply}]}
  K-53: {proof: [{scenario: kv/KV-INCREMENT}, {test: broker/kv TestIncrement}, {test: broker/kv TestHeldKeyReportsItsEnd}, {test: broker/kv TestIncrementKeepsExpiryAndAttachment}, {test: broker/commit TestIncrementInACommit}]}
  K-54: {proof: [{scenario: kv/KV-INCREMENT}, {test: broker/kv TestTTLInATransaction}]}
  K-55: {proof: [{scenario: kv/KV-SDK-CHANGES-PAGES}, {test: broker/kv TestLargeTransactionComesInPages}, {test: broker/kv TestPagesShowOneMoment}, {test: broker/kv TestWatcherThatCannotCatchUpScans}, {test: broker/kv TestPagesAreForgottenWithAge}]}
  K-60: {proof: [{scenario: kv/KV-HOLD}, {test: broker/kv TestClaimsAreServedInTurn}, {test: broker/kv TestResentHold}, {test: broker/kv TestLongWaitsKeepTheirPlace}, {test: broker/kv TestHeldKeyReportsItsEnd}, {test: broker/kv TestEveryRemovalServesTheNextClaim}, {test: broker/cluster TestHeldKeyOutlastsAFailover}]}
  K-61: {proof: [{scenario: kv/KV-HOLD}, {test: broker/kv TestExtend}, {test: broker/kv TestAnyWriteEndsAHold}]}
  K-62: {proof: [{scenario: kv/KV-HOLD}, {test: broker/kv TestRelease}, {test: broker/kv TestHoldsOnAFullDisk}]}
  K-63: {proof: [{scenario: kv/KV-HOLD}, {test: broker/kv TestEachLifetimeCountsAfresh}, {test: broker/kv TestHoldersNeverOverlapUnderPowerCuts}, {test: broker/cluster TestSimulation}, {test: broker/commit TestCheckFencesWithAHeldKey}, {test: broker/cluster TestReplacedLeaderExtendsNoHeldKey}, {test: broker/internal/e2e TestHeldKeyCountsFromTheTakeover}]}
  K-64: {proof: [{scenario: kv/KV-HOLD-UPDATE}, {test: broker/kv TestHolderChangesItsValue}, {test: broker/kv TestOnlyTheHolderKeepsTheHold}]}
  K-65: {proof: [{scenario: kv/KV-HOLD-UPDATE}, {test: broker/kv TestPermanentKeyIsReported}]}
  K-30: {proof: [{scenario: kv/KV-SDK-GIVEN-UP}, {scenario: kv/KV-SDK-LEAVING}, {scenario: kv/KV-SDK-PLAIN}, {scenario: kv/KV-SDK-TRANSACTION}, {test: sdk-templates/go/package/tests TestUpdateThatPanics}]}
  K-31: {proof: [{scenario: kv/KV-SDK-CONTENTION}, {scenario: kv/KV-SDK-GIVEN-UP}, {scenario: kv/KV-SDK-OUTCOMES}, {test: sdk-templates/go/package/tests TestUpdatesUnderContention}]}
  K-32: {proof: [{scenario: kv/KV-SDK-TRANSACTION}, {scenario: kv/KV-SDK-WRITES}]}
  K-33: {proof: [{scenario: kv/KV-SDK-PAGES}, {scenario: kv/KV-SDK-SCAN}, {test: sdk-templates/go/package/tests TestUpdatesUnderContention}]}
  K-34: {proof: [{scenario: kv/KV-SDK-WATCH}, {test: sdk-templates/go/package/tests TestWatchedPrefixIsBounded}]}
  K-35: {proof: [{scenario: kv/KV-SDK-PLAIN}, {scenario: kv/KV-SDK-VERSIONS}, {scenario: kv/KV-SDK-TTL}, {scenario: kv/KV-SDK-SIZES}]}
  K-36: {proof: [{scenario: kv/KV-SDK-LINE}, {scenario: kv/KV-SDK-CONTENTION}, {scenario: kv/KV-SDK-CANCEL}, {scenario: kv/KV-SDK-LEAVING}]}
  K-37: {proof: [{scenario: kv/KV-SDK-CHANGES}, {scenario: kv/KV-SDK-CHANGES-RESET}, {scenario: kv/KV-SDK-CHANGES-PAGES}]}
  K-38: {proof: [{scenario: kv/KV-SDK-MANY}, {scenario: kv/KV-SDK-INCREMENT}]}
  K-39: {proof: [{scenario: kv/KV-SDK-HOLD}, {scenario: kv/KV-SDK-HOLD-RESTART}, {scenario: kv/KV-SDK-HOLD-LOST}, {scenario: kv/KV-SDK-HOLD-CANCEL}, {scenario: kv/KV-SDK-HOLD-OUTAGE}, {scenario: kv/KV-SDK-HOLD-BUSY}, {scenario: kv/KV-SDK-HOLD-UPDATE}]}
  # lease.md
  L-01: {proof: [{test: broker/lease TestIdentityOfALease}, {scenario: lease/LEASE-GRANT}]}
  L-02: {proof: [{test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {test: broker/lease TestIdentityOfALease}, {scenario: lease/LEASE-TWO-BROKERS}]}
  L-03: {proof: [{test: broker/internal/e2e TestCrashGivesNoLeaseTwoHolders}, {test: broker/internal/e2e TestLeaseIsNotGrantedWithoutItsRecord}, {test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {test: internal/dev/e2e/quictest TestLeaseIsWithheldAfterACrashButNotAfterAShutdown}, {scenario: lease/LEASE-RESTART}]}
  L-04: {proof: [{test: broker/lease TestListOnlyHeld}, {scenario: listing/LIST-HELD}]}
  L-05: {proof: [{test: broker/lease TestObservationChangesNothing}, {test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-OBSERVE}]}
  L-06: {proof: [{test: broker/lease TestOneCommandAtATime}, {test: broker/lease TestLinearizable}]}
  L-10: {proof: [{test: broker/lease TestAcquireChecksBeforeTheDomain}, {test: tools/internal/cli/display TestText}, {test: internal/plainjson TestEscapeKeepsTheValue}, {test: broker/admin TestListingEscapesControls}, {test: codegen/golang/wiretest TestRefusalsOfAcquire}, {scenario: lease/LEASE-CHECKS}]}
  L-11: {proof: [{test: broker/lease TestAcquireTable}, {test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-OWNER}]}
  L-12: {proof: [{test: broker/lease TestLogicalOwnerOnly}, {scenario: lease/LEASE-LOGICAL-OWNER}]}
  L-13: {proof: [{test: broker/session TestIncarnation}, {test: broker/session TestHelloFields}, {test: broker/internal/e2e TestSessionEndsWithEverything}, {scenario: lease/LEASE-INCARNATION}]}
  L-14: {proof: [{test: broker/lease TestWallClockSteps}, {test: broker/lease TestExpiry}, {test: broker/clock TestManualWallStepChangesNoTimer}, {scenario: lease/LEASE-WALL}]}
  L-15: {proof: [{test: broker/lease TestExpiry}, {test: broker/domain TestWheelAgreesWithASortedList}, {scenario: lease/LEASE-EXPIRES}]}
  L-16: {proof: [{test: broker/lease TestNothingTreatsAnExpiredLeaseAsHeld}, {scenario: lease/LEASE-EXPIRED-UNSWEPT}]}
  L-17: {proof: [{test: broker/lease TestExpiry}, {test: broker/domain TestWheelFiresEveryDeadlineOnceInTime}, {test: broker/lease TestIdleFamilyNeverWakes}, {scenario: lease/LEASE-EXPIRES}]}
  L-18: {proof: [{test: broker/lease TestExpirySlices}, {test: broker/lease TestWaiterTimeoutSlices}, {test: broker/lease TestExpirySliceCountsWaiters}, {scenario: lease/LEASE-MASS-EXPIRY}]}
  L-19: {proof: [{test: broker/lease TestAdvance}, {test: broker/lease TestFencedAndQueryTexts}, {scenario: lease/LEASE-EXPIRES}]}
  L-20: {proof: [{test: broker/lease TestAcquireTable}, {scenario: lease/LEASE-GRANT}]}
  L-21: {proof: [{test: broker/lease TestAcquireTable}, {test: broker/lease TestLeaseAndWaiterBounds}, {scenario: lease/LEASE-LIMIT}]}
  L-22: {proof: [{test: broker/lease TestAcquireTable}, {scenario: lease/LEASE-ALREADY-HELD}]}
  L-23: {proof: [{test: broker/lease TestAcquireTable}, {scenario: lease/LEASE-OWNER}]}
  L-24: {proof: [{test: broker/lease TestAcquireTable}, {scenario: lease/LEASE-JOIN}]}
  L-25: {proof: [{test: broker/lease TestAcquireTable}, {test: broker/lease TestLeaseAndWaiterBounds}, {scenario: lease/LEASE-QUEUE-FULL}]}
  L-26: {proof: [{test: broker/lease TestAcquireTable}, {test: broker/lease TestFamilyAgreesWithTheModel}, {scenario: lease/LEASE-WAIT}]}
  L-30: {proof: [{test: broker/lease TestWaitersAreServedInOrder}, {scenario: lease/LEASE-WAIT-TOKEN}]}
  L-31: {proof: [{test: broker/lease TestAdvance}, {test: broker/lease TestFamilyAgreesWithTheModel}, {scenario: lease/LEASE-LIMIT}]}
  L-32: {proof: [{test: broker/lease TestDeferredRepliesPerLabel}, {test: broker/lease TestCancelTheLast}, {scenario: lease/LEASE-WAIT-TIMEOUT}]}
  L-33: {proof: [{test: broker/lease TestDeferredRepliesPerLabel}, {scenario: lease/LEASE-JOIN}]}
  L-34: {proof: [{test: broker/lease TestWaitersAreInvisible}, {scenario: lease/LEASE-NOTIFY-NONE}]}
  L-35: {proof: [{test: broker/lease TestPendingWaitersOfTheKey}, {scenario: lease/LEASE-WAIT}]}
  L-36: {proof: [{test: broker/lease TestAdvance}, {scenario: lease/LEASE-WAIT-DEADLINE}]}
  L-37: {proof: [{test: broker/lease TestRepeatedWaitKeepsItsPlace}, {scenario: lease/LEASE-WAIT-PLACE}]}
  L-40: {proof: [{test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-NOT-HELD}]}
  L-41: {proof: [{test: broker/lease TestRenewReleaseQueryTable}, {test: broker/lease TestExpiredUnsweptWithWaiter}, {scenario: lease/LEASE-EXPIRED-UNSWEPT}]}
  L-42: {proof: [{test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-OWNER}]}
  L-43: {proof: [{test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-FENCED}]}
  L-44: {proof: [{test: broker/lease TestRenewReleaseQueryTable}, {test: broker/lease TestRenewReplacesTheDeadline}, {scenario: lease/LEASE-RENEW}]}
  L-45: {proof: [{test: broker/lease TestExpiry}, {test: broker/lease TestAcquireAppliesWhatIsDueFirst}, {scenario: lease/LEASE-EXPIRY-GRANTS}]}
  L-46: {proof: [{test: broker/lease TestRenewReplacesTheDeadline}, {scenario: lease/LEASE-RENEW}, {scenario: client/HANDLE-TOKEN}]}
  L-47: {proof: [{test: broker/lease TestFencedAndQueryTexts}, {scenario: lease/LEASE-FENCED}]}
  L-48: {proof: [{test: broker/lease TestFencedAndQueryTexts}, {test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-EXPIRED-UNSWEPT}]}
  L-49: {proof: [{test: broker/internal/e2e TestFencingTokensNeverFall}, {test: broker/internal/e2e TestFencingTokensStayExactInJSON}, {test: broker/lease TestTokens}, {test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {scenario: lease/LEASE-TOKENS}]}
  L-50: {proof: [{test: broker/lease TestListShapes}, {test: broker/lease TestPagingUnderChurn}, {scenario: listing/LIST-SELECTORS}]}
  L-51: {proof: [{test: broker/lease TestListShapes}, {test: broker/lease TestListSeveralMasks}, {test: broker/lease TestPagingUnderChurn}, {scenario: listing/LIST-SNAPSHOT}]}
  L-52: {proof: [{test: broker/lease TestMillionLeasesAreListedUnderRenewals}, {test: broker/lease TestListEmptyPageWithNext}]}
  L-53: {proof: [{test: broker/lease TestListDeadlineFilterAndLateFields}, {test: broker/lease TestListCaptureInstant}, {test: broker/lease TestItemsThatEndedAfterTheCapture}, {scenario: listing/LIST-ENDED}]}
  L-54: {proof: [{test: broker/lease TestListComesAfterTheNotifications}, {scenario: listing/LIST-AFTER-NOTIFY}]}
  L-55: {proof: [{test: broker/lease TestListPoint}, {scenario: listing/LIST-POINT}]}
  L-56: {proof: [{test: broker/lease TestListLimit}, {test: codegen/golang/wiretest TestEffectiveLimit}, {scenario: listing/LIST-LIMIT}]}
  L-57: {proof: [{test: broker/lease TestListShapes}, {scenario: listing/LIST-SELECTORS}]}
  L-58: {proof: [{test: broker/lease TestListPageBytes}, {test: broker/lease TestListExaminedBound}, {test: broker/lease TestListSliceOfTheDomain}, {scenario: listing/LIST-EXAMINED}]}
  L-59: {proof: [{test: broker/lease TestListLimit}, {test: broker/lease TestListEmptyPageWithNext}, {scenario: listing/LIST-LIMIT}]}
  L-60: {proof: [{test: broker/lease TestListPageBytes}, {scenario: listing/LIST-BYTES}]}
  L-61: {proof: [{test: broker/lease TestItemIsEncodedOnce}, {test: codegen/golang/wiretest TestSharedBytes}]}
  L-62: {proof: [{test: broker/lease TestCursorForm}, {scenario: listing/LC-02}]}
  L-63: {proof: [{test: broker/lease TestCursorForm}, {test: broker/lease TestListEmptyPageWithNext}, {test: broker/lease TestPagingUnderChurn}, {scenario: listing/LC-10}]}
  L-64: {proof: [{test: broker/lease TestListShapes}, {test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestUndeliverablePageDropsTheSnapshot}, {scenario: listing/LIST-KEPT}]}
  L-65: {proof: [{test: broker/lease TestSnapshotIdleAndAge}, {test: broker/lease TestCursorOfAClosedSession}, {test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-08}]}
  L-66: {proof: [{test: broker/lease TestPinnedBytesMatchTheHeap}, {test: broker/lease TestPinnedBytesAreWhatOnlySnapshotsReach}, {test: broker/lease TestSnapshotSessionBytes}, {test: broker/lease TestSnapshotTotalBytes}, {test: broker/lease TestSnapshotBytesOfManyFamilies}, {scenario: listing/LIST-PINNED}]}
  L-67: {proof: [{test: broker/lease TestSnapshotsPerSession}, {test: broker/lease TestSnapshotsOfTheBroker}, {test: broker/lease TestSnapshotTotalBytes}, {test: broker/lease TestListingsThatAreReadOnFinish}, {scenario: listing/LC-07}, {scenario: listing/LIST-EVICTION}]}
  L-68: {proof: [{test: broker/lease TestEveryPageIsAuthorized}, {test: broker/lease TestMismatchKeepsTheSnapshot}, {scenario: listing/LC-05}]}
  L-69: {proof: [{scenario: client/PAGER-CURSOR}, {scenario: client/PAGER-IMPOSSIBLE}, {scenario: observer/OBS-014}, {scenario: observer/OBS-015}]}
  LC-01: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-01}]}
  LC-02: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-02}]}
  LC-03: {proof: [{test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestCursorMemory}, {scenario: listing/LC-03}]}
  LC-04: {proof: [{scenario: auth/LC-04}, {test: fitztest TestFamiliesNeverMeet}, {test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestEndedSnapshotsOfOthers}, {test: broker/internal/e2e TestCursorsBelongToTheirFamily}]}
  LC-05: {proof: [{test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestEndedSnapshotsOfOthers}, {test: broker/lease TestCursorOfAClosedSession}, {scenario: listing/LC-05}]}
  LC-06: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-06}]}
  LC-07: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-07}]}
  LC-08: {proof: [{test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestSnapshotIdleAndAge}, {scenario: listing/LC-08}]}
  LC-09: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-09}]}
  LC-10: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-10}]}
  LC-11: {proof: [{test: broker/lease TestCursorMisuseTable}, {scenario: listing/LC-11}]}
  L-70: {proof: [{test: broker/lease TestRegistrationCaps}, {test: broker/lease TestRegistrationBounds}, {scenario: subscription/SUB-CAPS}]}
  L-71: {proof: [{test: broker/lease TestEveryCauseNotifies}, {scenario: lease/LEASE-NOTIFY}]}
  L-72: {proof: [{test: broker/lease TestNoNotifyWithoutChange}, {scenario: lease/LEASE-NOTIFY-NONE}]}
  L-73: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {test: sdk-templates/go/fitz TestCloseReleasesEverything}, {scenario: client/CANCEL-AFTER-SEND}, {scenario: client/WIRE-LATE-GRANT}]}
  L-74: {proof: [{test: broker/lease TestEveryCauseNotifies}, {test: codegen/golang/wiretest TestVectors}, {scenario: lease/LEASE-NOTIFY}]}
  L-75: {proof: [{test: sdk-templates/go/package/tests TestSubscriptionEnds}, {scenario: client/FEED-OVERFLOW}, {scenario: client/FEED-DISCONNECT}, {scenario: client/FEED-MALFORMED}]}
  L-80: {proof: [{test: broker/lease TestCloseSession}, {test: broker/lease TestCloseSessionInSlices}, {test: broker/internal/e2e TestSessionEndsWithEverything}, {scenario: lease/LEASE-CLOSE}, {scenario: session/L-80-GIVEN-UP}, {test: broker/session TestLeasesOutlastTheirConnection}, {test: broker/lease TestDisconnect}, {test: broker/internal/e2e TestLateCloseIsNoticed}, {test: broker/session TestLeasesOutlastABrokenConnection}, {test: broker/transport/quic TestSilentLossKeepsLeasesAndACloseFreesThem}]}
  L-81: {proof: [{test: broker/lease TestUndeliverableImmediateGrant}, {test: broker/lease TestUndeliverableGrantToWaiters}, {test: broker/internal/e2e TestUndeliverableGrant}]}
  L-82: {proof: [{test: broker/lease TestUndeliverableQueuedAndSubscribe}]}
  L-83: {proof: [{test: broker/session TestAnswersBudget}, {test: broker/internal/e2e TestOutboundLimitEndsEverything}, {scenario: subscription/SUB-SLOW}]}
  L-84: {proof: [{test: broker/session TestLostRelayShortensRetentionOnlyWithHeartbeats}, {test: broker/cluster TestLeaseEndsSoonAfterItsFollowerDies}]}
  L-90: {proof: [{test: broker/lease TestListExaminedBound}, {test: broker/lease TestListPageBytes}, {test: broker/lease TestFanoutSliceBound}, {scenario: listing/LIST-EXAMINED}]}
  L-91: {proof: [{test: broker/session TestNotifyBudget}, {test: broker/internal/e2e TestOutboundLimitEndsEverything}]}
  L-92: {proof: [{test: broker/lease TestSlicedFanout}, {test: broker/lease TestProbesPerChange}, {test: broker/lease TestPausedFamily}, {scenario: subscription/SUB-FANOUT}]}
  L-93: {proof: [{test: broker/lease TestLaterPagesDoNotTakeTheLock}, {test: broker/lease TestPagesWhileTheFamilyChanges}]}
  L-94: {proof: [{test: fitztest TestInventoryIsData}, {scenario: client/HOSTILE-GRANTS}, {scenario: client/HANDLE-LIFETIME}]}
  L-95: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {test: internal/dev/e2e/realtime TestStoppedProcess}, {scenario: client/HANDLE-DEADLINE}, {scenario: client/HANDLE-DEFERRED}, {scenario: client/HANDLE-UNCONFIRMED}, {scenario: client/HANDLE-LATE-GRANT}]}
  L-96: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {test: internal/dev/e2e/realtime TestFrozenSocket}, {test: internal/dev/e2e/realtime TestLateAnswer}, {scenario: client/HANDLE-BLACKHOLE}, {scenario: client/HANDLE-UNHEARD}, {scenario: client/HANDLE-RENEWAL}]}
  L-97: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {scenario: client/HANDLE-RENEW-RETRY}, {scenario: client/HANDLE-RELEASE}, {scenario: client/HANDLE-FROZEN}]}
  L-98: {proof: [{scenario: client/HANDLE-REFUSED}]}
  L-99: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {test: sdk-templates/go/fitz TestLineIsBounded}, {scenario: client/HANDLE-ONE-PER-ROUTE}, {scenario: client/HANDLE-EXPIRED-AGAIN}]}
  L-100: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {scenario: client/HANDLE-ALREADY-HELD}, {scenario: client/CANCEL-AFTER-SEND}]}
  L-101: {proof: [{scenario: client/HANDLE-LONG-WAIT}, {scenario: client/HANDLE-WAIT-AWAY}, {scenario: client/HANDLE-WAIT-TIMEOUT}]}
  L-103: {proof: [{test: internal/dev/e2e/realtime TestClockJump}, {test: internal/dev/e2e/realtime TestNoTimeOfDay}, {scenario: client/HANDLE-WALL}]}
  L-104: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {test: internal/dev/e2e/realtime TestStoppedProcess}, {test: tools/internal/demo/fleet TestStoppedAndKilledProcess}]}
  L-105: {proof: [{test: sdk-templates/go/fitz TestRunPanics}, {scenario: client/SCOPED-RELEASE}]}
  L-106: {proof: [{scenario: client/SCOPED-ENDS}]}
  L-107: {proof: [{scenario: client/HANDLE-RELEASE}, {scenario: client/HANDLE-REFUSED}]}
  L-108: {proof: [{scenario: client/SCOPED-CLOSE}, {scenario: client/SCOPED-DRAIN}, {test: sdk-templates/go/package/tests TestShutdownFromAHolderWaitsOnlyForTheOthers}]}
  L-109: {proof: [{scenario: client/SCOPED-GOAWAY}, {test: tools/cmd/fitz TestStoppingBrokerWaitsForTheCommand}, {test: broker/internal/e2e TestHolderThatOutlastsTheGracePeriodIsOutwaited}]}
  L-102: {proof: [{test: sdk-templates/go/fitz TestNoLeaseOutlivesItsSignal}, {scenario: client/HANDLE-WHOLE-SECONDS}]}
  LI-01: {proof: [{test: broker/lease TestRevision}, {scenario: listing/LIVE-REVISION}]}
  LI-02: {proof: [{test: broker/lease TestRevision}, {scenario: listing/LIVE-RESTART}]}
  LI-03: {proof: [{test: broker/lease TestRevisionOfPages}, {scenario: listing/LIVE-PAGES}]}
  LI-04: {proof: [{test: broker/lease TestFold}, {test: broker/lease TestRevisionOfPages}]}
  LI-05: {proof: [{test: broker/lease TestFormOfPushes}, {scenario: subscription/LIVE-MIXED}, {scenario: subscription/LIVE-LATE-HELLO}]}
  LI-06: {proof: [{test: broker/lease TestLaggingPushes}, {scenario: listing/LIVE-REVISION}]}
  LI-07: {proof: [{test: broker/lease TestFold}, {test: broker/lease TestLaggingPushes}, {scenario: subscription/LIVE-OVERFLOW}]}
  LI-08: {proof: [{test: broker/lease TestFold}]}
  # notice.md
  N-01: {proof: [{scenario: notice/NOTICE-CAPS}, {scenario: notice/NOTICE-DELIVERY}, {scenario: notice/NOTICE-MATCHES}, {scenario: notice/NOTICE-REFUSED}]}
  N-02: {proof: [{test: broker/notice TestModel}, {scenario: notice/NOTICE-DELIVERY}, {scenario: notice/NOTICE-DENIED}, {scenario: notice/NOTICE-MATCHES}]}
  N-03: {proof: [{test: broker/notice TestModel}, {scenario: notice/NOTICE-SLICES}]}
  N-04: {proof: [{scenario: notice/NOTICE-DENIED}, {scenario: notice/NOTICE-FULL}, {scenario: notice/NOTICE-REFUSED}]}
  N-05: {proof: [{scenario: notice/NOTICE-LARGEST}]}
  N-06: {proof: [{test: broker/notice TestModel}, {scenario: notice/NOTICE-DELIVERY}, {scenario: notice/NOTICE-SLICES}]}
  N-07: {proof: [{test: broker/notice TestLargePublishDelaysNobody}, {test: broker/notice TestSliceEndsAtItsSteps}, {test: broker/notice TestJobsAreBounded}, {test: broker/notice TestFastPublisherIsSlowedDown}, {scenario: notice/NOTICE-FULL}, {scenario: notice/NOTICE-SLICES}]}
  N-08: {proof: [{test: broker/notice TestLosses}, {test: broker/internal/e2e TestStoppedReaderOfNotices}, {scenario: notice/NOTICE-NO-ROOM}]}
  N-09: {proof: [{scenario: notice/NOTICE-UNSUBSCRIBE}]}
  N-10: {proof: [{test: broker/notice TestDeadline}, {scenario: notice/NOTICE-FULL}, {scenario: notice/NOTICE-REFUSED}]}
  N-11: {proof: [{scenario: notice/NOTICE-DENIED}, {scenario: notice/NOTICE-LARGEST}]}
  N-16: {proof: [{scenario: notice/NOTICE-NO-ROOM}, {scenario: notice/NOTICES-DROPPED}, {test: broker/notice TestLosses}, {test: broker/internal/e2e TestStoppedReaderOfNotices}]}
  N-17: {proof: [{test: broker/notice TestNoEcho}, {test: broker/notice TestModel}, {scenario: notice/NOTICE-NO-ECHO}, {scenario: notice/NOTICES-BUS}, {scenario: notice/NOTICES-BUS-SLOW}, {test: broker/notice TestSlowMemberLosesOnlyItsOwnCopies}]}
  N-12: {proof: [{scenario: notice/NOTICES-LEAVING}, {scenario: notice/NOTICES-PLAIN}, {scenario: notice/NOTICES-UNCONFIRMED}, {scenario: notice/NOTICES-WINDOW}, {scenario: session/BULK-WRITES}, {scenario: session/BULK-CONFIRMED}]}
  N-13: {proof: [{scenario: notice/NOTICES-PLAIN}, {scenario: notice/NOTICES-REFUSED}, {scenario: notice/NOTICES-UNCONFIRMED}]}
  N-14: {proof: [{scenario: notice/NOTICES-OVERFLOW}, {scenario: notice/NOTICES-PLAIN}, {scenario: notice/NOTICES-REFUSED}]}
  N-15: {proof: [{scenario: notice/NOTICES-RESTORED}, {scenario: notice/NOTICES-SHARED}]}
  N-18: {proof: [{scenario: notice/NOTICES-BUS}, {scenario: notice/NOTICES-BUS-RESTORED}, {test: sdk-templates/go/package/tests TestOnlyNoticesHaveNoEcho}]}
  N-19: {proof: [{scenario: notice/NOTICES-AFTER-DENIAL}, {test: fitztest TestDeniedNoticesAreLoggedBeforeCloseReturns}, {test: fitztest TestDeniedRoutesAreLimited}]}
  # observer.md
  OB-01: {proof: [{scenario: observer/OBS-002}, {scenario: observer/OBS-077}, {scenario: observer/OB-67}]}
  OB-02: {proof: [{test: fitztest TestInventoryIsData}, {scenario: observer/OBS-079}]}
  OB-03: {proof: [{test: fitztest TestInventoryIsData}, {scenario: observer/OBS-079}, {scenario: observer/OBS-093}]}
  OB-04: {proof: [{scenario: observer/OBS-070}, {scenario: observer/OBS-071}]}
  OB-10: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-001}, {scenario: observer/OBS-002}, {scenario: observer/OBS-003}]}
  OB-12: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: sdk-templates/go/fitz TestItems}, {scenario: observer/OBS-015}, {scenario: observer/OBS-016}, {scenario: observer/OB-16-REPEATED}]}
  OB-13: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {scenario: observer/OBS-003}, {scenario: observer/OBS-004}, {scenario: observer/OBS-005}, {scenario: observer/OBS-006}]}
  OB-14: {proof: [{scenario: observer/OB-14}]}
  OB-17: {proof: [{scenario: observer/OBS-002}, {scenario: observer/OBS-009}]}
  OB-18: {proof: [{scenario: observer/OB-18-GAP}, {scenario: observer/OBS-095}]}
  OB-20: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-008}, {scenario: observer/OBS-020}, {scenario: observer/OBS-051}]}
  OB-26: {proof: [{scenario: observer/OBS-030}]}
  OB-29: {proof: [{scenario: observer/OB-29}]}
  OB-30: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {scenario: observer/OBS-040}, {scenario: observer/OBS-042}, {scenario: observer/OBS-047}, {scenario: observer/OB-30-RESTARTED}]}
  OB-31: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-046}]}
  OB-33: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {scenario: observer/OBS-052}, {scenario: observer/OBS-053}, {scenario: observer/OB-33-SILENCE}]}
  OB-35: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-040}, {scenario: observer/OBS-045}]}
  OB-36: {proof: [{scenario: observer/OBS-048}]}
  OB-37: {proof: [{scenario: observer/OBS-072}, {scenario: observer/OBS-080}, {scenario: observer/OBS-081}, {scenario: observer/OBS-082}, {scenario: auth/OB-37-EXPIRED}]}
  OB-43: {proof: [{scenario: observer/OB-43}, {scenario: observer/OB-43-GAPS}, {scenario: observer/OBS-043}]}
  OB-40: {proof: [{scenario: observer/OBS-031}]}
  OB-41: {proof: [{scenario: observer/OBS-031}, {scenario: observer/OBS-032}]}
  OB-45: {proof: [{test: broker/lease TestListShapes}]}
  OB-46: {proof: [{scenario: observer/OBS-094}, {scenario: observer/OBS-032-SEED}]}
  OB-50: {proof: [{test: sdk-templates/go/fitz TestItems}, {scenario: observer/OB-50}, {scenario: observer/OBS-001}]}
  OB-51: {proof: [{scenario: observer/OB-51}, {scenario: observer/OBS-025}]}
  OB-52: {proof: [{scenario: observer/OB-52}, {scenario: observer/OBS-020}]}
  OB-53: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-020}, {scenario: observer/OBS-021}, {scenario: observer/OBS-025}]}
  OB-54: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {test: sdk-templates/go/fitz TestItems}, {scenario: observer/OBS-040}]}
  OB-55: {proof: [{scenario: observer/OB-55-CANCEL}, {scenario: observer/OB-55-MANY}, {scenario: observer/OBS-063}]}
  OB-56: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-060}, {scenario: observer/OB-56-STALE}]}
  OB-60: {proof: [{test: fitztest TestInventoryIsData}, {scenario: observer/OB-51}, {scenario: observer/OBS-040}, {scenario: observer/OBS-042}]}
  OB-62: {proof: [{scenario: observer/OBS-078}]}
  OB-66: {proof: [{scenario: observer/OBS-073}, {scenario: observer/OBS-074}, {scenario: observer/OBS-075}]}
  OB-67: {proof: [{scenario: observer/OB-67}]}
  OB-70: {proof: [{test: internal/dev/doctest TestSharedText}, {test: codegen/golang TestSDKReadme}]}
  OB-71: {proof: [{test: internal/dev/doctest TestSharedText}, {test: codegen/golang TestSDKReadme}]}
  OB-72: {proof: [{test: internal/dev/doctest TestSharedText}, {test: codegen/golang TestSDKReadme}]}
  OB-73: {proof: [{test: internal/dev/doctest TestGuideNumbers}, {test: internal/dev/doctest TestSharedText}]}
  OB-74: {proof: [{test: internal/dev/doctest TestSharedText}, {test: codegen/golang TestSDKReadme}]}
  OB-75: {proof: [{test: internal/dev/doctest TestSharedText}, {test: codegen/golang TestSDKReadme}]}
  # payloads.md
  PL-01: {proof: [{test: sdk-templates/go/package/tests TestTypedHandleUsesAnotherCodec}]}
  PL-02: {proof: [{test: sdk-templates/go/package/tests TestJSONWritesItsVectors}, {test: sdk-templates/go/package/tests TestJSONWritesNilCollectionsAsEmptyWithoutChangingTheValue}]}
  PL-03: {proof: [{test: sdk-templates/go/package/tests TestJSONReadsTheVectorsOfEverySDK}, {test: sdk-templates/go/package/tests TestJSONNamesThePathOfWhatDoesNotDecode}]}
  PL-04: {proof: [{test: sdk-templates/go/package/tests TestJSONRejectsTheVectorsAndNamesTheField}, {test: sdk-templates/go/package/tests TestJSONNamesThePathOfWhatDoesNotEncode}, {test: sdk-templates/go/package/tests TestTypedValueThatDoesNotEncodeIsNotSent}]}
  PL-05: {proof: [{test: sdk-templates/go/package/tests TestNewerWorkerTakesTheJobThatAnOlderCannotDecode}, {test: sdk-templates/go/package/tests TestUndecodableRecordHoldsItsStreamForAnHour}, {test: sdk-templates/go/package/tests TestTypedJobThatDoesNotDecodeIsADeadLetter}, {test: sdk-templates/go/package/tests TestTypedResultOutcomes}]}
  PL-06: {proof: [{test: sdk-templates/go/package/tests TestPolicyPrecedesTheTypedKeep}, {test: sdk-templates/go/package/tests TestTypedResultIsKept}]}
  PL-07: {proof: [{test: sdk-templates/go/package/tests TestTypedStreamContinuesAfterABadRecord}, {test: sdk-templates/go/package/tests TestTypedKVContinuesAfterABadValue}, {test: sdk-templates/go/package/tests TestTypedSubscriptionContinuesAfterABadNotice}]}
  PL-08: {proof: [{test: sdk-templates/go/package/tests TestTypedCallNamesTheFieldToItsCaller}]}
  PL-09: {proof: [{test: sdk-templates/go/package/tests TestMissingConsumerIsReportedUntilItExists}, {test: sdk-templates/go/package/tests TestConsumerCheckOutlastsOnlyTransientErrors}, {test: codegen/contract/golang TestOnlyHandlesOfStreamConsumersCheckForThem}]}
  # queue-delivery.md
  Q-04: {proof: [{test: broker/queue TestBoundsOfAReserve}, {scenario: queue/QUEUE-VALUES}]}
  Q-05: {proof: [{test: broker/queue TestBoundsOfAReserve}, {scenario: queue/QUEUE-ORDER}, {scenario: queue/QUEUE-VALUES}]}
  Q-06: {proof: [{test: broker/queue TestWaitEndsAtItsDeadline}, {scenario: queue/QUEUE-PARKED}]}
  Q-11: {proof: [{test: broker/queue TestWhatDoesNotFitStaysReady}, {scenario: queue/QUEUE-VALUES}]}
  Q-12: {proof: [{test: broker/queue TestWildcardTakesFromEachQueueInTurn}, {test: broker/queue TestWildcardQueuesMax}, {test: broker/queue TestWildcardIsFairOverManyQueues}, {scenario: queue/QUEUE-WILDCARD}]}
  Q-13: {proof: [{test: broker/queue TestDefaultsTakeAThousandWorkersAndAMillionJobs}, {test: broker/queue TestModel}, {test: broker/queue TestParkedAreServedInOrder}, {test: broker/queue TestBoundsOfParked}, {test: broker/queue TestSkippedRequestIsServedWhenItsSessionHasRoom}, {test: broker/queue TestManyParkedSessions}, {test: broker/internal/e2e TestParkedRequestOfAStoppedReader}, {scenario: queue/QUEUE-PARKED}]}
  Q-14: {proof: [{test: broker/queue TestWaitEndsAtItsDeadline}, {test: broker/queue TestCancelAndCloseEndAWait}, {scenario: queue/QUEUE-PARKED}]}
  Q-15: {proof: [{test: broker/queue TestReplyThatIsNotTakenReturnsItsMessages}]}
  Q-44: {proof: [{test: broker/queue TestBodyIsOmittedOnlyIfItDoesNotFit}, {test: broker/queue TestTakeReportsItsWait}, {scenario: queue/QUEUE-OPTIONS}]}
  Q-19: {proof: [{test: broker/queue TestNotify}, {test: broker/internal/e2e TestBurstOfEnqueueAndReserve}, {scenario: queue/QUEUE-NOTIFY}]}
  Q-08: {proof: [{test: broker/queue TestOrderAndEndsOfReservations}, {test: broker/queue TestModel}, {scenario: queue/QUEUE-EXPIRY}, {scenario: queue/QUEUE-ORDER}]}
  Q-09: {proof: [{test: broker/queue TestExtendReplacesTheExpiry}, {scenario: queue/QUEUE-EXPIRY}]}
  Q-10: {proof: [{test: broker/queue TestExpiryComesBeforeEveryOperation}, {test: broker/queue TestConsumerThatHoldsEverything}, {scenario: queue/QUEUE-EXPIRY}]}
  Q-21: {proof: [{test: broker/queue TestCodesOfExtendAndComplete}, {scenario: queue/QUEUE-EXPIRY}]}
  Q-45: {proof: [{test: broker/queue TestKeepIsAnsweredAfterItsFsync}, {test: broker/queue TestJobsModel}, {scenario: queue/QUEUE-KEEP}, {scenario: queue/QUEUE-KEEP-DRAIN}]}
  Q-46: {proof: [{test: broker/queue TestKeptReservationOutlastsSessionAndProcess}, {test: broker/store TestPowerCut}, {test: broker/cmd/fitzd TestKilled}, {scenario: queue/QUEUE-KEEP}]}
  Q-73: {proof: [{test: broker/queue TestProgressEndsWithTheReservation}, {scenario: queue/CONTROL-RECORDS}]}
  Q-57: {proof: [{test: broker/queue TestExclusiveJobOutlastsItsSession}, {test: broker/queue TestControlModel}, {scenario: queue/CONTROL-HELD}, {scenario: queue/CONTROL-SDK-HELD}, {scenario: queue/CONTROL-SDK-HELD-RECEIVED}, {scenario: stream/STREAM-SDK-CONSUME-RESET}]}
  Q-58: {proof: [{test: broker/queue TestOrderlyCloseFreesReceivedJobs}, {scenario: queue/QUEUE-SDK-CLOSING}]}
  Q-76: {proof: [{test: broker/queue TestGroupsWaitForTheHandlersOfTheLastLeader}, {test: broker/queue TestOnlyExclusiveJobsWaitAfterAFailover}, {test: broker/cluster TestGroupsWaitAfterAHandoverOnlyIfOneWasReserved}, {test: broker/cluster TestJobControlOutlastsAFailover}, {test: internal/dev/e2e/quictest TestGroupWaitsForTheHandlerOfACrashedBroker}]}
  # queue-endings.md
  Q-70: {proof: [{test: broker/queue TestDefaultKeepYieldsToTheJobAndThePolicy}, {test: broker/queue TestRecordStaysForItsTime}, {test: broker/queue TestRecordsBeyondTheirLimitAreEvicted}, {test: broker/queue TestSlowJobKeepsItsRecord}, {scenario: queue/CONTROL-RECORDS}]}
  Q-71: {proof: [{test: broker/queue TestResultsAreStoredUpToAnEighthBeyondTheQuota}, {test: broker/queue TestResultOfACommitOrALateCompletionIsStoredAtTheQuota}, {test: broker/queue TestResultsMayUseASixteenthOfTheReserve}, {test: broker/queue TestResultsDoNotTakeTheDiskOfOtherTenants}, {test: broker/queue TestFullStorageDropsOnlyTheResult}, {test: broker/queue TestDefaultResultIsNotDroppedForItsOwnUpload}, {scenario: queue/CONTROL-RECORDS}]}
  Q-72: {proof: [{test: broker/queue TestWaitEndsWithTheJob}, {test: broker/queue TestMemoryStorageDisownsIdsFromBeforeItsStart}, {scenario: queue/CONTROL-WAIT}, {scenario: queue/CONTROL-SDK-OUTAGE}]}
  Q-78: {proof: [{test: broker/queue TestLateWaitLearnsHowTheJobEnded}, {test: broker/queue TestLateWaitReportsOnlyDurableEndings}, {scenario: queue/CONTROL-WAIT}]}
  Q-80: {proof: [{test: broker/queue TestRecordOfACancelledJobSaysThatItWasCompleted}, {scenario: queue/CONTROL-RECALL}]}
  Q-222: {proof: [{test: broker/queue TestResultIsKeptForADay}, {test: broker/queue TestLateAndLargeResultsAreKept}, {test: broker/queue TestOlderFormatKeepsNoResult}, {scenario: queue/CONTROL-RESULTS}]}
  Q-223: {proof: [{test: broker/queue TestResultsGiveWayToRecordsThatWereAskedFor}, {test: broker/queue TestResultsRejectNoWrite}, {test: broker/queue TestLargeResultDisplacesNoOthersInVain}, {scenario: queue/CONTROL-RESULTS}]}
  Q-224: {proof: [{test: broker/queue TestEvictedResultIsAnError}, {test: broker/queue TestFullStorageDropsOnlyTheResult}, {scenario: queue/CONTROL-RESULTS}]}
  Q-120: {proof: [{scenario: queue/ENDINGS-STREAM}, {test: broker/queue TestEndingsNeedAValidStream}, {test: broker/queue TestPendingEndingsKeepTheirStream}]}
  Q-121: {proof: [{scenario: queue/ENDINGS-STREAM}, {test: broker/queue TestEveryEndOfAJobIsInTheStream}, {test: broker/queue TestEndingIsJSONWithAnyResult}]}
  Q-122: {proof: [{scenario: queue/ENDINGS-STREAM}, {test: broker/queue TestEndingsModel}, {test: broker/queue TestEndingsWaitForAnAppendSession}, {test: broker/queue TestPurgeOfManyJobsLeavesNoGap}]}
  Q-123: {proof: [{scenario: queue/ENDINGS-GAP}, {test: broker/queue TestEndingsModel}, {test: broker/queue TestJobsEndWhateverBecomesOfTheirStream}, {test: broker/queue TestEndingsWaitForAFullDiskThroughARestart}]}
  Q-124: {proof: [{scenario: queue/ENDINGS-LOOP}, {test: broker/queue TestEndingsGiveCallbacksButNoLoop}]}
  # queue-history.md
  Q-200: {proof: [{scenario: queue/HISTORY-FAILURES}, {test: broker/queue TestJobKeepsItsFirstAndLatestFailures}, {test: broker/queue TestLossIsAFailureOfItsWorker}]}
  Q-201: {proof: [{scenario: queue/HISTORY-FAILURES}, {test: broker/queue TestJobKeepsItsFirstAndLatestFailures}]}
  Q-202: {proof: [{scenario: queue/HISTORY-LIMIT}, {test: broker/queue TestOutageStaysWithinTheLimitOfFailures}, {test: broker/queue TestOutageLeavesTheFailuresOfOtherQueues}, {test: broker/queue TestOutageInManyQueuesKeepsTheNewestFailures}]}
  Q-203: {proof: [{scenario: queue/HISTORY-SDK-FAILURES}, {test: sdk-templates/go/package/tests TestCausesAndTraceOfAHandlersError}, {test: sdk-templates/go/package/tests TestManyLargeTracesAreAllSettled}]}
  Q-204: {proof: [{scenario: queue/HISTORY-STEP-FAILURE}, {test: broker/queue TestCaughtStepFailureKeepsItsTrace}]}
  Q-205: {proof: [{scenario: queue/HISTORY-KEPT}, {test: broker/queue TestRecordKeepsItsJobsHistory}, {test: broker/queue TestNoRowOutlivesItsRecord}, {test: broker/queue TestKeepHistoryAloneKeepsADay}]}
  Q-206: {proof: [{scenario: queue/HISTORY-KEPT}, {test: broker/queue TestRecordKeepsItsJobsHistory}, {test: broker/queue TestStepsAreCopiedAfterARestart}, {test: broker/queue TestCancelledFlowKeepsItsStepsAndCancelsItsChildren}]}
  Q-207: {proof: [{test: broker/queue TestHistoryIsDroppedNearTheQuota}]}
  Q-208: {proof: [{scenario: queue/HISTORY-KEPT}, {scenario: queue/HISTORY-SDK-KEPT}, {test: broker/queue TestRecordKeepsItsJobsHistory}, {test: broker/queue TestOnlyTheOptionFindsAFinishedJob}]}
  Q-209: {proof: [{scenario: queue/HISTORY-KEPT}, {scenario: queue/HISTORY-SDK-KEPT}, {test: broker/queue TestUniqueKeyFindsTheNewestKeptJob}]}
  Q-210: {proof: [{scenario: queue/HISTORY-KEPT}, {test: broker/queue TestStepsHaveTheirTimes}]}
  Q-211: {proof: [{scenario: queue/HISTORY-KEPT}, {scenario: queue/HISTORY-SDK-KEPT}, {test: broker/queue TestRerunSendsACopy}, {test: broker/queue TestRerunNeedsAHistory}]}
  Q-212: {proof: [{test: broker/queue TestCheckAndSalvageOfHistories}]}
  Q-213: {proof: [{scenario: queue/VALUES-LARGE}, {test: broker/queue TestLargeValuesAreFilesOfTheirRows}, {test: broker/queue TestInvalidFileOfAValueIsRejected}, {test: broker/queue TestLargeValuesDoNotCountForTheQueuesBytes}]}
  Q-214: {proof: [{scenario: queue/VALUES-LARGE}, {test: broker/queue TestCompletionWithAnUnknownFileIsARetry}, {test: broker/cluster TestLargeResultSurvivesAHandoverBeforeItsCompletion}, {test: broker/queue TestResultThatWasUploadedBeforeARestartNeedsNoRoom}, {test: broker/queue TestDroppedResultIsNeverAnEmptyOne}, {test: broker/queue TestLateCompletionKeepsALargeResult}, {test: broker/queue TestWaitHasALargeResultWithoutARecord}]}
  Q-215: {proof: [{scenario: queue/VALUES-LARGE}, {test: broker/queue TestValuesMayExceedTheQuota}, {test: broker/queue TestBacklogOfLargeValuesDrainsWithoutRepeatingAStep}, {test: broker/queue TestUploadOfAResultStopsCountingAtTheCompletion}, {test: broker/queue TestUploadOfAValueWithoutRoomIsToBeRepeated}]}
  Q-216: {proof: [{scenario: queue/VALUES-LARGE}, {test: broker/queue TestOlderClientNeverSeesAnEmptyValue}, {test: broker/queue TestOperatorSeesTheStartOfALargeValue}]}
  Q-217: {proof: [{test: broker/queue TestSalvageOfLargeValues}]}
  Q-218: {proof: [{scenario: queue/VALUES-SDK}]}
  Q-219: {proof: [{scenario: queue/VALUES-SDK}]}
  # queue-management.md
  Q-51: {proof: [{test: broker/queue TestPeekPages}, {test: broker/queue TestBodyIsOmittedOnlyIfItDoesNotFit}, {scenario: queue/QUEUE-PEEK}]}
  Q-102: {proof: [{scenario: queue/STEER-NAMES}, {test: broker/queue TestNamesReachOnlyClientsThatAskAndFitTheReply}]}
  Q-100: {proof: [{scenario: queue/STEER-NAMES}, {test: broker/queue TestJobIsFoundAndCancelledByItsUniqueKey}]}
  Q-63: {proof: [{test: broker/queue TestPurgeRemovesJobsAndRecords}, {test: broker/queue TestFailingHeadHoldsItsGroup}, {scenario: queue/CONTROL-POLICY}, {scenario: queue/CONTROL-PURGE}]}
  Q-85: {proof: [{test: broker/queue TestEveryLongWaitHasItsCause}, {test: broker/queue TestBlockedJobsKeepTheirAgeThroughRetriesAndARestart}, {test: broker/queue TestDebouncedJobThatNeverRunsIsReported}, {test: broker/queue TestBusyWildcardWorkerCountsAsAWorker}, {scenario: queue/CONTROL-STALLS}, {scenario: queue/CONTROL-SDK-FREE}]}
  Q-225: {proof: [{test: broker/queue TestJobWithoutProgressIsReported}, {test: broker/internal/overview TestJobWithoutProgressIsAWarning}]}
  Q-109: {proof: [{scenario: queue/STEER-PAUSE}, {test: broker/queue TestGroupsThatWaitForTheirRateHideNoStuckGroup}, {test: broker/queue TestListOfStoppedGroupsSaysThatItIsCut}]}
  Q-52: {proof: [{test: broker/queue TestRemove}, {scenario: queue/QUEUE-PEEK}]}
  Q-67: {proof: [{test: broker/queue TestStubKeepsThePlacesOfARemovedJob}, {test: broker/queue TestStubOfAKeptReservationIsStored}, {scenario: queue/CONTROL-FORCE}]}
  Q-86: {proof: [{test: broker/queue TestHeldSlotIsShownAndCanBeFreedForGood}, {test: broker/queue TestSlotOfAConnectedWorkerIsFreedOnlyByForce}, {scenario: queue/CONTROL-STALLS}, {scenario: queue/CONTROL-SDK-FREE}]}
  Q-101: {proof: [{scenario: queue/STEER-NAMES}, {test: broker/queue TestGroupIsListedAndCancelled}, {test: broker/queue TestEmptyNameSelectsNothing}]}
  Q-79: {proof: [{test: broker/queue TestHolderIsToldOfACancellation}, {scenario: queue/CONTROL-RECALL}, {scenario: queue/CONTROL-SDK-RECALL}, {scenario: queue/STEER-SDK-PREFETCH}]}
  Q-103: {proof: [{scenario: queue/STEER-RUN-NOW}, {test: broker/queue TestRescheduledJobJoinsItsGroupAtItsNewTime}, {test: broker/queue TestChangedPriorityLiftsAGroupAndIsStored}, {test: broker/queue TestOperatorsDeadLetterKeepsItsErrorAndCanBeRetried}, {test: broker/queue TestOnlyAWaitingJobCanBeSteered}]}
  Q-104: {proof: [{scenario: queue/STEER-RUN-NOW}, {test: broker/queue TestRetryNowEndsBackoffsAndNoOtherDelay}]}
  # queue-order.md
  Q-07: {proof: [{test: broker/queue TestRetriesGoBehindReadyWork}, {test: broker/queue TestJobsModel}, {test: broker/queue TestOrderAndEndsOfReservations}, {test: broker/queue TestModel}, {scenario: queue/QUEUE-ORDER}]}
  Q-64: {proof: [{test: broker/queue TestPriorityPrecedesPositionAndOutlastsRetries}, {scenario: queue/CONTROL-PRIORITY}]}
  Q-66: {proof: [{test: broker/queue TestGroupsRunInOrderAndTakeTurns}, {test: broker/queue TestSuccessorWaitsUntilTheEndIsDurable}, {test: broker/queue TestControlModel}, {test: broker/cluster TestSimulation}, {scenario: queue/CONTROL-GROUPS}, {scenario: queue/CONTROL-PLACES}, {test: broker/queue TestUndelayedJobsKeepTheirOrderUnderAnyClock}, {test: broker/queue TestTimesKeepTheirOrderWhenTheClockSteps}, {test: broker/queue TestGroupCompetesWithItsHighestPriority}]}
  Q-68: {proof: [{test: broker/queue TestReplacedJobIsCancelledHoweverItsAttemptEnds}, {test: broker/queue TestUniqueKeepsTheUnfinishedJob}, {test: broker/queue TestReplaceCancelsWhatWaits}, {test: broker/queue TestReplacementKeepsThePosition}, {test: broker/queue TestBusyKeysDoNotStarve}, {scenario: queue/CONTROL-PLACES}, {test: broker/queue TestControlModel}, {scenario: queue/CONTROL-UNIQUE}, {scenario: queue/CONTROL-DENIED}]}
  # queue-outcomes.md
  Q-47: {proof: [{test: broker/queue TestBackoffGrowsAcrossWorkersAndRestarts}, {test: broker/queue TestJobsModel}, {test: broker/store TestPowerCut}, {test: broker/cmd/fitzd TestKilled}, {scenario: queue/QUEUE-SETTLE}]}
  Q-48: {proof: [{test: broker/queue TestFirstSuccessWins}, {test: broker/queue TestJobsModel}, {scenario: queue/QUEUE-SETTLE}, {scenario: queue/QUEUE-KEEP}]}
  Q-18: {proof: [{test: broker/queue TestAttemptsAreCountedWithoutALimit}, {test: broker/queue TestDeadLettersAreLoggedAndCounted}, {test: broker/queue TestDeadLetters}, {test: broker/queue TestEndOfTheBrokerIsNoAttempt}, {test: broker/internal/e2e TestOperatorChangesAQueue}, {scenario: queue/QUEUE-DEAD}]}
  Q-90: {proof: [{scenario: queue/CONTROL-UNDECODABLE}, {scenario: queue/CONTROL-SDK-UNDECODABLE}, {test: broker/queue TestUndecodableJobHasAnHourAcrossRestarts}, {test: broker/queue TestDecodingResetsTheHour}]}
  Q-240: {proof: [{test: broker/queue TestRejectedCompletionKeepsItsReservationAndItsFile}, {test: broker/queue TestResultsOfStepsWaitForAFullDiskInTheirOrder}, {test: broker/queue TestNextRunSeesTheValueThatWaitedForAFullDisk}, {test: broker/queue TestValuesThatWaitForAFullDiskAreLimited}]}
  Q-49: {proof: [{test: broker/queue TestOldClientsGainTheBackoff}, {test: broker/queue TestJobsModel}, {scenario: queue/QUEUE-LOSSES}]}
  Q-50: {proof: [{test: broker/queue TestPoisonUsesOnlyItsOwnAttempts}, {test: broker/queue TestJobsModel}, {scenario: queue/QUEUE-LOSSES}]}
  Q-56: {proof: [{test: broker/queue TestLastAttemptStartsWithItsKeep}, {test: broker/queue TestJobsModel}, {scenario: queue/QUEUE-LAST-KEEP}, {scenario: queue/JOBS-SDK-LAST-ATTEMPT}, {scenario: queue/JOBS-SDK-LAST-ATTEMPT-LEAVING}]}
  # queue-policies.md
  Q-60: {proof: [{test: broker/queue TestPolicyOutlastsItsQueueAndARestart}, {scenario: queue/CONTROL-POLICY}, {scenario: queue/CONTROL-DENIED}]}
  Q-69: {proof: [{test: broker/queue TestPolicySetsAttemptsAndBackoff}, {test: broker/queue TestDeadLettersAgeFromTheirDeath}, {scenario: queue/CONTROL-ATTEMPTS}]}
  Q-61: {proof: [{test: broker/queue TestPausedQueueKeepsItsJobsAndOpensForOldConsumers}, {test: broker/queue TestConcurrencyCountsAllConsumers}, {test: broker/queue TestControlModel}, {scenario: queue/CONTROL-GATE}]}
  Q-107: {proof: [{scenario: queue/STEER-PAUSE}, {test: broker/queue TestPauseLastsItsTimeAcrossARestartAndLeavesNothing}, {test: broker/queue TestBadPauseChangesNothing}]}
  Q-108: {proof: [{scenario: queue/STEER-WORKER-PAUSE}, {test: broker/queue TestHandlerPausesItsGroupAndShortensNoPause}, {test: broker/queue TestHandlersLeaveRoomForAnOperatorsPause}]}
  Q-62: {proof: [{test: broker/queue TestRateIsATokenBucket}, {test: broker/queue TestUnstartedReleaseReturnsItsTokenOnce}, {test: broker/queue/internal/throttle TestNoPeriodExceedsARateWithoutABurst}, {test: broker/queue TestControlModel}, {scenario: queue/CONTROL-GATE}, {scenario: queue/CONTROL-RATE}, {scenario: queue/CONTROL-SDK-UNSTARTED}]}
  Q-106: {proof: [{scenario: queue/STEER-GROUP-RATE}, {test: broker/queue TestSteeringModel}, {test: broker/queue TestDailyRateIsNeitherExceededNorWastedByANewLifetime}, {test: broker/queue TestFullTableOfRatesRejectsOnlyNewGroups}]}
  Q-187: {proof: [{scenario: queue/STATES-GROUP-LIMITS}, {test: broker/queue TestSteeringModel}, {test: broker/queue TestGroupBurstIsNeitherExceededNorLostByANewLifetime}]}
  Q-188: {proof: [{scenario: queue/STATES-GROUP-LIMITS}, {test: broker/queue TestFullGroupRejectsOnlyWhatGrowsIt}, {test: broker/queue TestFullGroupLetsACommitReplaceItsJob}, {test: broker/queue TestFullGroupTakesChildren}, {test: broker/schedule TestFullGroupStopsOnlyItsSchedules}, {test: broker/consumer TestConsumerIgnoresTheLimitOfGroups}]}
  Q-189: {proof: [{scenario: queue/STATES-GROUP-LIMITS}, {test: broker/queue TestLargestGroupsComeFirst}]}
  Q-105: {proof: [{scenario: queue/STEER-HOLD}, {test: broker/queue TestDeadLetterHoldsItsGroupUntilItIsRetriedOrDropped}]}
  # queue-sdks.md
  Q-30: {proof: [{scenario: queue/QUEUE-SDK-PLAIN}, {scenario: queue/QUEUE-SDK-SESSION}, {scenario: queue/QUEUE-SDK-SENDING}, {scenario: queue/QUEUE-SDK-OUTCOMES}]}
  Q-31: {proof: [{scenario: queue/QUEUE-SDK-DRAIN}, {scenario: queue/QUEUE-SDK-WAIT}, {scenario: queue/QUEUE-SDK-SENDING}]}
  Q-36: {proof: [{scenario: queue/QUEUE-SDK-OUTCOMES}, {scenario: queue/QUEUE-SDK-RESUME}]}
  Q-75: {proof: [{scenario: queue/CONTROL-SDK-RECEIVED}, {scenario: queue/CONTROL-SDK-HANDLER}, {scenario: queue/CONTROL-SDK-CANCELLED}, {scenario: queue/CONTROL-SDK-PROGRESS}, {scenario: queue/CONTROL-SDK-OUTBOX}]}
  Q-110: {proof: [{scenario: queue/STEER-SDK-PAUSE}]}
  Q-32: {proof: [{scenario: queue/QUEUE-SDK-CONSUME}, {scenario: queue/QUEUE-SDK-RESTART}, {scenario: queue/QUEUE-SDK-PREFETCH}]}
  Q-33: {proof: [{scenario: queue/QUEUE-SDK-KEEP}, {scenario: queue/QUEUE-SDK-RESUME}, {scenario: queue/QUEUE-SDK-RESTART}, {test: sdk-templates/go/package/tests TestConsumersUnderCuts}]}
  Q-34: {proof: [{scenario: queue/QUEUE-SDK-CONSUME}, {scenario: queue/QUEUE-SDK-FAILURES}, {scenario: queue/QUEUE-SDK-TIMEOUT}, {scenario: queue/QUEUE-SDK-SETTLE}]}
  Q-37: {proof: [{scenario: queue/QUEUE-SDK-CONSUME}, {scenario: queue/QUEUE-SDK-RESUME}, {scenario: queue/QUEUE-SDK-SETTLE}]}
  Q-35: {proof: [{scenario: queue/QUEUE-SDK-DRAIN}, {scenario: queue/QUEUE-SDK-LEAVING}, {scenario: queue/QUEUE-SDK-PREFETCH}]}
  Q-38: {proof: [{scenario: queue/QUEUE-SDK-LEAVING}]}
  Q-39: {proof: [{test: sdk-templates/go/package/tests TestFailingHandlerIsLogged}, {test: sdk-templates/go/package/tests TestTraceContextReachesTheHandler}]}
  Q-220: {proof: [{scenario: queue/CONTROL-SDK-RETURNED}]}
  Q-221: {proof: [{test: sdk-templates/go/package/tests TestHandlerCannotSendItsOwnUniqueKey}, {test: sdk-templates/go/package/tests TestOtherSendsOfAHandlerAreNotRejected}]}
  Q-77: {proof: [{test: sdk-templates/go/package/tests TestPollsAndRenewalsAreBackgroundOperations}, {test: sdk-templates/go/package/tests TestProcessHookSurroundsHandlers}]}
  # queue-sending.md
  Q-01: {proof: [{test: broker/queue TestIdsAndTokens}, {scenario: queue/QUEUE-ORDER}]}
  Q-22: {proof: [{test: broker/queue TestIdsAndTokens}, {test: broker/queue TestIdOfALostMessageIsNotUsedAgain}, {test: broker/queue TestModel}, {scenario: queue/QUEUE-RESTART}]}
  Q-02: {proof: [{test: broker/queue TestLargestBodyFitsEveryReply}, {scenario: queue/QUEUE-VALUES}]}
  Q-40: {proof: [{test: broker/queue TestOptionsOutlastARestart}, {test: broker/queue TestInvalidOptionsStoreNothing}, {scenario: queue/QUEUE-OPTIONS}]}
  Q-43: {proof: [{test: broker/commit TestUploadedBatchOutlastsItsUpload}, {test: broker/commit TestInvalidUploadChangesNothing}, {test: broker/queue TestBatchIsStoredWholeOrNotAtAll}, {test: broker/store TestPowerCut}, {scenario: queue/QUEUE-OPTIONS}]}
  Q-53: {proof: [{scenario: commit/SYNC-LEVELS}, {scenario: commit/SYNC-KILL}, {test: broker/commit TestPowerCutKeepsAllBeforeASync}, {test: broker/commit TestDuplicateOfABufferedMessageIsStored}]}
  Q-03: {proof: [{test: broker/queue TestDelay}, {test: broker/queue TestDelayAcrossARestart}, {test: broker/queue TestManyDelaysInOneSecond}, {scenario: queue/QUEUE-NOTIFY}, {scenario: queue/QUEUE-PARKED}, {scenario: queue/QUEUE-VALUES}]}
  Q-65: {proof: [{test: broker/queue TestTimesInMilliseconds}, {scenario: queue/CONTROL-TIMES}]}
  Q-41: {proof: [{test: broker/queue TestExpiry}, {test: broker/queue TestExpiredBacklogIsNeverDelivered}, {scenario: queue/QUEUE-OPTIONS}]}
  Q-42: {proof: [{test: broker/queue TestKeys}, {test: broker/queue TestDuplicateIsAnsweredAfterTheOriginal}, {test: broker/store TestPowerCut}, {test: broker/cmd/fitzd TestKilled}, {scenario: queue/QUEUE-KEYS}]}
  Q-54: {proof: [{test: broker/queue TestKeysExpireEachAfterItsLifetime}, {test: broker/queue TestLaterSequenceNeverShortensALifetime}, {test: broker/queue TestLongKeysLeaveRoomForOthers}, {scenario: queue/QUEUE-KEY-LIFETIME}, {scenario: queue/JOBS-SDK-KEY-LIFETIME}]}
  Q-55: {proof: [{test: broker/queue TestKeyLimitsAreTheBrokers}, {test: broker/cluster TestKeyLifetimesOutlastAFailover}, {scenario: queue/QUEUE-KEY-LIFETIME}]}
  # queue-states.md
  Q-180: {proof: [{scenario: queue/STATES-REPLACED}, {test: broker/queue TestEveryActionInEveryState}, {test: broker/queue TestJobStatesModel}, {test: broker/schedule TestOccurrenceTakesThePlaceOfItsOwnDeadLetter}, {test: broker/queue TestReplacementTakesThePlaceOfTheFailedJob}, {test: broker/queue TestRunningJobPassesItsPlaceOnlyIfItFails}]}
  Q-181: {proof: [{scenario: queue/STATES-REPLACED}, {test: broker/queue TestReplacedJobStaysReplaced}]}
  Q-182: {proof: [{scenario: queue/STATES-DEAD}, {test: broker/queue TestCompletionSupersedesOlderDeadLetters}, {test: broker/queue TestManyDeadLettersAreSupersededAcrossACrash}]}
  Q-183: {proof: [{scenario: queue/STATES-REPLACED}, {test: broker/queue TestDeadLetterKeepsAChosenTime}]}
  Q-184: {proof: [{scenario: queue/STATES-OVERTAKEN}, {test: broker/queue TestPauseSparesNoOvertakenJob}]}
  Q-190: {proof: [{scenario: queue/STATES-FLOW}, {test: broker/queue TestCorrectionCancelsTheUnfinishedJobsOfADeadFlow}, {test: broker/queue TestFlowIsRepairedAfterItsCorrectionIsCancelled}, {test: broker/queue TestLargeFlowIsEndedAcrossACrash}]}
  Q-191: {proof: [{scenario: queue/STATES-FLOW}, {test: broker/queue TestChildOfACorrectionTakesThePlaceOfTheDeadChild}, {test: broker/queue TestChildThatCannotRunYetLeavesItsPlaceToItsSiblings}]}
  Q-185: {proof: [{scenario: queue/STATES-DEAD}, {scenario: queue/STATES-SDK-DEAD}, {test: broker/queue TestRecordNamesEveryCauseOfAWait}]}
  Q-186: {proof: [{scenario: queue/STATES-DEAD}, {scenario: queue/STATES-SDK-DEAD}, {test: broker/queue TestEveryActionInEveryState}]}
  # queue.md
  Q-17: {proof: [{test: broker/queue TestOutcomeIsSeenAfterItsFsync}, {test: broker/queue TestModel}, {test: broker/queue TestSuccessFollowsTheFlush}, {test: broker/queue TestLossWindow}, {scenario: queue/QUEUE-RESTART}]}
  Q-20: {proof: [{test: broker/queue TestUnavailableStore}, {test: broker/queue TestMissingBodyFailsTheRequest}]}
  Q-74: {proof: [{test: broker/queue TestOlderFormatRejectsACapabilityByName}, {test: broker/queue TestSettingWaitsForTheFormatOfItsCapability}, {test: broker/cluster TestProgramThatLeadsThePreviousFormatServesThroughTheSwitch}]}
  Q-16: {proof: [{test: broker/queue TestHeadersAndKeysAreCharged}, {test: broker/queue TestBoundsOfQueues}, {test: broker/queue TestReservationsOfASessionAreBounded}, {test: broker/queue TestRefusedEnqueueCreatesNoQueue}, {scenario: queue/QUEUE-BOUNDS}]}
  Q-23: {proof: [{test: broker/queue TestIdleQueueIsForgotten}, {scenario: queue/QUEUE-BOUNDS}]}
  Q-24: {proof: [{test: broker/queue TestHeadersAndKeysAreCharged}, {test: broker/queue TestBoundsOfQueues}, {test: broker/queue TestMemoryIsWithinItsCharge}, {test: broker/queue TestChargesOfJobsMatchTheHeap}, {test: broker/queue TestOneQueueLeavesRoomForTheOthers}, {test: broker/queue TestDataBeyondTheIndexLimitOpensAndDrains}, {scenario: queue/QUEUE-INDEX}]}
  Q-25: {proof: [{test: broker/queue TestFamiliesShareTheBudgetOfTheIndex}, {test: broker/config TestDefaultLimitsFollowTheMachine}, {test: broker/config TestBuffersFollowTheMachine}, {test: broker/config TestLimitsThatAreSetKeepTheirMeaning}, {test: broker/cluster/agreement TestIndexBudgetIsTheLeastOfTheVotersThatHaveOne}]}
  # routes.md
  R-01: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}, {test: sdk-templates/go/runtime/pattern TestInvalidRoutes}, {test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {scenario: listing/LIST-REFUSES}]}
  R-02: {proof: [{test: sdk-templates/go/runtime/pattern TestRoutesAreComparedByteByByte}, {scenario: lease/LEASE-GRANT}]}
  R-03: {proof: [{test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {test: broker/session TestRefusalsBeforeTheDomainAreLabelled}, {scenario: listing/LIST-REFUSES}]}
  R-04: {proof: [{test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {test: sdk-templates/go/runtime/pattern TestRandomTexts}, {scenario: lease/LEASE-ROUTES}]}
  R-05: {proof: [{test: sdk-templates/go/runtime/pattern TestSchemelessRoutes}]}
  R-10: {proof: [{test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {test: sdk-templates/go/runtime/pattern TestRandomTexts}, {scenario: subscription/SUB-REFUSES}]}
  R-11: {proof: [{test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {test: sdk-templates/go/runtime/pattern TestRandomTexts}, {scenario: subscription/SUB-REFUSES}]}
  R-12: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth4}, {test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {scenario: listing/LIST-REFUSES}]}
  R-13: {proof: [{test: sdk-templates/go/runtime/pattern TestFlexibleDomainsHaveNoDepth}]}
  R-14: {proof: [{test: sdk-templates/go/runtime/pattern TestShapesOfStream}]}
  R-15: {proof: [{test: sdk-templates/go/runtime/pattern TestErrorOffsets}, {test: sdk-templates/go/runtime/pattern TestGrantsOfStream}]}
  R-16: {proof: [{test: broker/lease TestUnsubscribe}, {scenario: subscription/SUB-IDENTITY}]}
  R-17: {proof: [{test: sdk-templates/go/runtime/pattern TestRandomTexts}, {test: broker/lease TestRegistrationCaps}, {scenario: subscription/SUB-CAPS}]}
  R-18: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestFlexibleContainmentByEnumeration}, {scenario: listing/LIST-SELECTORS}]}
  R-20: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth4}]}
  R-21: {proof: [{test: sdk-templates/go/runtime/pattern TestAllocations}]}
  R-22: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestFlexibleSelectors}, {scenario: listing/LIST-POINT}]}
  R-23: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestFlexibleSelectors}]}
  R-24: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}]}
  R-30: {proof: [{test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth4}]}
  R-31: {proof: [{test: sdk-templates/go/runtime/pattern TestGrantsOfAnyDepth}]}
  R-32: {proof: [{test: sdk-templates/go/runtime/pattern TestFlexibleContainmentByEnumeration}, {test: sdk-templates/go/runtime/pattern TestContainmentSegmentsBound}, {test: sdk-templates/go/runtime/pattern TestContainmentStatesBound}]}
  R-33: {proof: [{test: sdk-templates/go/runtime/pattern TestSchemesNeverMix}]}
  R-34: {proof: [{test: broker/subscription TestTrieCostFollowsMatches}, {test: broker/subscription TestTrieHostilePatterns}, {test: broker/subscription TestProbesDoNotGrowWithRegistrations}, {test: broker/subscription TestIndexAgreesWithNaiveMatching}, {test: broker/lease TestProbesPerChange}]}
  R-35: {proof: [{test: broker/subscription TestTrieAgreesWithMatches}, {test: broker/subscription TestMatchYieldsEachRegistrationOnceInOrder}, {test: broker/lease TestOverlappingRegistrations}]}
  R-36: {proof: [{test: broker/lease TestRegistrationsEndWithTheSession}]}
  R-40: {proof: [{test: sdk-templates/go/runtime/pattern TestTableTextsInEveryDomain}, {test: internal/dev/reference TestGrammarsAgreeWithDepths}, {scenario: subscription/SUB-SELECTORS}]}
  # rpc.md
  P-01: {proof: [{scenario: rpc/RPC-PLAIN}, {scenario: rpc/RPC-REFUSED}]}
  P-02: {proof: [{scenario: rpc/RPC-DENIED}, {scenario: rpc/RPC-PLAIN}, {scenario: rpc/RPC-REFUSED}]}
  P-03: {proof: [{scenario: rpc/RPC-DENIED}, {scenario: rpc/RPC-PLAIN}, {scenario: rpc/RPC-REFUSED}]}
  P-04: {proof: [{scenario: rpc/RPC-DENIED}, {scenario: rpc/RPC-REGISTRATIONS}, {scenario: rpc/RPC-ROTATION}]}
  P-05: {proof: [{scenario: rpc/RPC-ROTATION}, {test: broker/rpc TestRotationIsEven}, {test: broker/rpc TestSearchIsBounded}]}
  P-06: {proof: [{scenario: rpc/RPC-BOUNDS}, {scenario: rpc/RPC-ROTATION}, {test: broker/rpc TestModel}, {test: broker/rpc TestWaitingCallsAreBounded}]}
  P-07: {proof: [{scenario: rpc/RPC-FRAMES}, {scenario: rpc/RPC-ROTATION}, {test: broker/rpc TestModel}]}
  P-08: {proof: [{scenario: rpc/RPC-FRAMES}, {scenario: rpc/RPC-PLAIN}]}
  P-09: {proof: [{scenario: rpc/RPC-FRAMES}, {scenario: rpc/RPC-PLAIN}]}
  P-10: {proof: [{scenario: rpc/RPC-PLAIN}, {scenario: rpc/RPC-SAME-ID}, {scenario: rpc/WORKER-PATTERNS}, {test: broker/rpc TestModel}]}
  P-11: {proof: [{scenario: rpc/CALLS-CODES}, {scenario: rpc/RPC-PLAIN}]}
  P-12: {proof: [{scenario: rpc/RPC-PLAIN}]}
  P-13: {proof: [{scenario: rpc/RPC-LEAVING}, {test: broker/rpc TestModel}]}
  P-14: {proof: [{scenario: rpc/RPC-LEAVING}, {test: broker/rpc TestModel}]}
  P-15: {proof: [{scenario: rpc/RPC-PLAIN}]}
  P-16: {proof: [{scenario: rpc/RPC-REFUSED}]}
  P-17: {proof: [{scenario: rpc/RPC-BOUNDS}, {test: broker/rpc TestRunningCallsAreBounded}, {test: broker/internal/e2e TestDeafCallersAndMuteWorkers}]}
  P-18: {proof: [{scenario: rpc/RPC-IDLE}, {scenario: rpc/RPC-LEAVING}, {test: broker/rpc TestModel}]}
  P-19: {proof: [{scenario: rpc/RPC-SLOW-CALLER}, {scenario: rpc/RPC-UNREAD}, {test: broker/session TestRPCBudget}, {test: broker/internal/e2e TestBurstOfFrames}]}
  P-20: {proof: [{scenario: rpc/RPC-IDLE}]}
  P-21: {proof: [{scenario: rpc/RPC-BUDGET}, {scenario: rpc/RPC-REFUSED}, {scenario: rpc/WORKER-SLOW}, {test: broker/config TestSetRPCTimeoutCapsDeadlines}]}
  P-22: {proof: [{scenario: rpc/RPC-BUDGET}]}
  P-23: {proof: [{scenario: rpc/RPC-IDLE}, {test: broker/rpc TestWaitingCallsAreBounded}]}
  P-24: {proof: [{scenario: rpc/RPC-BUDGET}, {scenario: rpc/RPC-IDLE}, {test: broker/rpc TestModel}]}
  P-25: {proof: [{test: broker/rpc TestCallsWaitForTheWorkersOfAnEarlierLifetime}, {test: broker/rpc TestCallsWaitForAWorkerThatWasSentAway}, {test: broker/rpc TestLeavingClientsDoNotWaitForThemselves}, {test: broker/cluster TestRestartOfAnyNodeFailsNoCall}]}
  P-26: {proof: [{test: broker/rpc TestHandoverFinishesRunningCallsAndRejectsTheOthers}, {test: broker/cluster TestRestartOfAnyNodeFailsNoCall}, {test: broker/cluster TestHolderIsOutwaitedAfterAHandoverThatCutsItsCall}]}
  P-27: {proof: [{test: broker/cluster TestEndlessStreamDelaysNobodyAtARestart}]}
  P-28: {proof: [{scenario: rpc/RPC-HEADERS}, {test: broker/rpc TestOlderWorkerGetsTheSameBytes}, {test: broker/rpc TestLargestCallWithHeadersReachesItsWorker}, {test: broker/rpc TestCallWithHeadersAndNoTimeoutLastsWhileFramesCome}]}
  P-30: {proof: [{scenario: rpc/RPC-CANCEL}]}
  P-31: {proof: [{scenario: rpc/RPC-CANCEL}]}
  P-32: {proof: [{scenario: rpc/RPC-BUDGET}, {scenario: rpc/RPC-CANCEL}, {scenario: rpc/WORKER-SLOW}, {test: broker/rpc TestModel}]}
  P-33: {proof: [{scenario: rpc/RPC-CANCEL}]}
  P-34: {proof: [{scenario: rpc/RPC-CANCEL}, {test: broker/rpc TestFinishedCallsAreForgotten}]}
  P-35: {proof: [{scenario: rpc/RPC-CANCEL}]}
  P-36: {proof: [{scenario: rpc/RPC-UNREAD}, {test: broker/rpc TestModel}]}
  P-37: {proof: [{scenario: rpc/RPC-LEAVING}, {test: broker/rpc TestModel}]}
  P-38: {proof: [{scenario: rpc/RPC-CANCEL}]}
  P-39: {proof: [{scenario: rpc/RPC-CANCEL}, {scenario: rpc/RPC-FRAMES}]}
  P-40: {proof: [{scenario: rpc/CALLS-NO-CANCELLATION}, {scenario: rpc/CALLS-PLAIN}, {scenario: rpc/WORKER-WINDOW}]}
  P-41: {proof: [{scenario: rpc/CALLS-CANCEL}, {test: fitztest TestHandlerThatEndsLate}]}
  P-42: {proof: [{scenario: rpc/CALLS-LOST}, {scenario: rpc/CALLS-PLAIN}, {test: fitztest TestAnswersAreBounded}]}
  P-43: {proof: [{scenario: rpc/CALLS-LOST}, {scenario: rpc/CALLS-RESENT}, {scenario: rpc/WORKER-RESTORED}]}
  P-44: {proof: [{scenario: rpc/WORKER-PATTERNS}, {scenario: rpc/WORKER-PLAIN}]}
  P-45: {proof: [{scenario: rpc/WORKER-SMALL-MESSAGES}, {scenario: rpc/WORKER-PLAIN}, {scenario: rpc/WORKER-WINDOW}, {test: fitztest TestHandlerThatEndsLate}]}
  P-46: {proof: [{scenario: rpc/WORKER-DRAIN}, {scenario: rpc/WORKER-GOAWAY}, {scenario: rpc/WORKER-RESTORED}]}
  P-47: {proof: [{scenario: rpc/RPC-SDK-HEADERS}]}
  # schedule.md
  H-01: {proof: [{test: broker/schedule TestMistakesOfADefinition}, {test: broker/schedule TestCreateReplaces}, {test: broker/schedule TestCreateDoesNotRemoveAQueue}, {test: broker/schedule TestBoundsOfAFamily}, {scenario: schedule/SCHEDULE-DEFINE}]}
  H-02: {proof: [{test: broker/schedule TestCancel}, {scenario: schedule/SCHEDULE-DEFINE}, {scenario: schedule/SCHEDULE-DELIVERY}, {scenario: storage/STORAGE-KILL}]}
  H-03: {proof: [{test: broker/schedule TestBatch}, {scenario: schedule/SCHEDULE-DEFINE}, {scenario: schedule/SCHEDULE-DENIED}]}
  H-04: {proof: [{test: broker/schedule TestListByOffset}, {scenario: schedule/SCHEDULE-LIST}]}
  H-05: {proof: [{test: broker/schedule TestListByContinuation}, {test: broker/schedule TestPagesOfLargeEntries}, {scenario: schedule/SCHEDULE-LIST}]}
  H-06: {proof: [{test: broker/schedule TestMistakesOfADefinition}, {test: broker/schedule TestFiresOnTheMinuteOfUTC}, {test: internal/cron TestEveryMinuteOfEightYears}, {test: internal/cron TestFourHundredYears}, {test: internal/cron TestSpellings}, {test: internal/cron FuzzParse}, {scenario: schedule/SCHEDULE-CRON}]}
  H-07: {proof: [{test: broker/schedule TestMinuteIsClaimedBeforeItIsDelivered}, {test: broker/schedule TestClaimFarAheadIsIgnored}, {test: broker/schedule TestPowerCutsAroundAMinute}, {scenario: schedule/SCHEDULE-CLOCK}]}
  H-08: {proof: [{test: broker/internal/e2e TestLargeMinuteReachesASubscriber}, {test: broker/schedule TestFiresOnTheMinuteOfUTC}, {test: broker/schedule TestMinuteIsSpread}, {scenario: schedule/SCHEDULE-CRON}, {scenario: schedule/SCHEDULE-DELIVERY}]}
  H-09: {proof: [{test: broker/schedule TestBroadcast}, {test: broker/schedule TestSingle}, {scenario: schedule/SCHEDULE-DELIVERY}, {scenario: schedule/SCHEDULE-NO-ROOM}]}
  H-10: {proof: [{test: broker/schedule TestSingle}, {test: broker/schedule TestOccurrenceThatNobodyTookIsMissed}, {scenario: schedule/SCHEDULE-DELIVERY}, {scenario: schedule/SCHEDULE-NO-ROOM}]}
  H-11: {proof: [{test: broker/schedule TestSelectors}, {scenario: schedule/SCHEDULE-DELIVERY}]}
  H-12: {proof: [{test: broker/schedule TestClockSteps}, {test: broker/schedule TestLiveSchedulesContinueAfterALargeStep}, {test: broker/schedule TestBriefExcursionMakesNoJob}, {test: broker/schedule TestJobsContinueAMinuteAfterALargeStep}, {test: broker/schedule TestChangesDuringARound}, {scenario: schedule/SCHEDULE-CLOCK}]}
  H-13: {proof: [{test: broker/schedule TestBoundsOfAFamily}, {test: broker/schedule TestMemoryIsWithinItsCharge}, {scenario: schedule/SCHEDULE-DEFINE}]}
  H-14: {proof: [{test: internal/cron TestYearInTenZonesAgreesWithCronsim}, {test: internal/cron TestTimesAroundAJump}, {test: broker/schedule TestZoneAndSpellingSurviveARestart}, {scenario: schedule/SCHEDULE-ZONE}]}
  H-15: {proof: [{test: broker/schedule TestMistakesOfDefine}, {test: broker/schedule TestDefiningAgainLosesAndRepeatsNothing}, {test: broker/schedule TestChangeThatIsNotFlushedDecidesTheJob}, {scenario: schedule/SCHEDULE-JOBS}, {scenario: schedule/SCHEDULE-DENIED}]}
  H-16: {proof: [{test: broker/schedule TestOccurrenceBecomesAJob}, {test: broker/schedule TestPowerCutsLoseAndDoubleNoJob}, {scenario: schedule/SCHEDULE-JOBS}]}
  H-17: {proof: [{test: broker/schedule TestPoliciesAfterDowntime}, {test: broker/schedule TestFullQueueIsDowntime}, {test: broker/schedule TestFullDiskIsDowntime}, {scenario: schedule/SCHEDULE-MISSED}]}
  H-18: {proof: [{test: broker/schedule TestDescribePages}, {scenario: schedule/SCHEDULE-JOBS}]}
  H-19: {proof: [{test: broker/schedule TestDueTimeOnlyForSessionsThatAsk}, {scenario: schedule/SCHEDULE-ZONE}, {scenario: schedule/SCHEDULE-SDK-SUBSCRIBE}]}
  H-21: {proof: [{test: broker/schedule TestUniqueOccurrencesDoNotPileUp}, {test: broker/schedule TestOptionsReachTheJobsAndOutlastARestart}, {test: broker/schedule TestMistakesOfJobOptions}, {scenario: schedule/SCHEDULE-OPTIONS}, {scenario: queue/CONTROL-DENIED}]}
  H-22: {proof: [{scenario: schedule/SCHEDULE-INTERVAL}, {test: internal/cron TestIntervalsAreDueAtMultiples}, {test: broker/schedule TestIntervalsLoseAndRepeatNoJob}]}
  H-23: {proof: [{scenario: schedule/SCHEDULE-INTERVAL}, {test: broker/schedule TestLiveIntervalRepeatsNothing}, {test: broker/schedule TestLateRoundDeliversTheLatestOccurrence}, {test: broker/schedule TestLimitOfIntervals}, {test: broker/schedule TestMissesOfIntervalsAreLoggedOnceAMinute}]}
  H-20: {proof: [{scenario: schedule/SCHEDULE-SDK-PLAIN}, {scenario: schedule/SCHEDULE-SDK-SUBSCRIBE}]}
  # storage.md
  ST-01: {proof: [{scenario: queue/QUEUE-RESTART}, {scenario: stream/STREAM-RESTART}, {scenario: schedule/SCHEDULE-CLOCK}, {scenario: storage/STORAGE-KILL}, {test: broker/store TestPowerCut}, {test: broker/cmd/fitzd TestKilled}]}
  ST-02: {proof: [{scenario: storage/STORAGE-KILL}, {test: broker/store TestPowerCut}, {test: broker/store/overlay TestTornAndReorderedSectorsLeaveAPrefix}, {test: broker/cmd/fitzd TestKilled}]}
  ST-03: {proof: [{scenario: queue/QUEUE-RESTART}, {scenario: stream/STREAM-RESTART}, {scenario: storage/STORAGE-KILL}, {test: broker/store TestPowerCut}, {test: broker/store TestBufferedChangesAreFlushedInTime}, {test: broker/cmd/fitzd TestKilled}]}
  ST-04: {proof: [{scenario: storage/STORAGE-PIPELINE}, {test: broker/store TestLinearizable}, {test: broker/kv TestBeginWaitsForTheCommit}, {test: broker/queue TestSteeringIsInvisibleUntilItIsDurable}, {test: broker/queue TestSteeredJobIsDeliveredAndAnnouncedOnlyOnceDurable}]}
  ST-05: {proof: [{test: broker/cmd/fitzd TestFailingDisk}]}
  ST-06: {proof: [{scenario: storage/STORAGE-FULL}, {test: broker/store TestReserve}, {test: broker/store TestRemovalsLeaveTheReserve}, {test: broker/cmd/fitzd TestDiskFillsAndRecovers}]}
  ST-07: {proof: [{test: broker/cmd/fitzd TestOneOwner}, {test: broker/store TestFlippedBit}, {test: broker/store TestMissingFile}, {test: broker/store/overlay TestCorruptRecordInTheMiddleIsNeverTakenForTheEnd}, {test: broker/store TestOtherVersion}]}
  ST-08: {proof: [{scenario: storage/STORAGE-MEMORY}, {test: broker/store TestModelInMemory}, {test: broker/cmd/fitzd TestNoWritableDirectory}, {test: broker/config TestStorageSettings}]}
  ST-09: {proof: [{test: broker/store TestLayoutsArePinned}, {test: broker/store TestEveryTableBelongsToAFormat}, {test: broker/store TestPowerCutDuringMigration}, {test: broker/cmd/fitzd TestKilledDuringMigration}]}
  ST-10: {proof: [{test: broker/store TestPowerCutDuringMigration}, {test: broker/store TestMigrationTouchesOnlyWhatChanges}, {test: broker/store TestMigrationResumesWhenThereIsRoom}, {test: broker/store TestCheckPreviewsTheMigration}, {test: broker/cmd/fitzd TestKilledDuringMigration}]}
  ST-11: {proof: [{test: broker/store TestPowerCutDuringMigratingRestore}, {test: broker/store TestBackupWithUnknownTableOrFormat}, {test: broker/internal/datafixture TestFixturesSurviveAMigration}]}
  ST-12: {proof: [{test: broker/internal/datafixture TestFixturesOpenWhole}]}
  ST-13: {proof: [{test: broker/store TestFlippedBit}, {test: broker/kv TestCorruptPairFailsOnlyItsReads}, {test: broker/queue TestCorruptMessageDoesNotBlockItsQueue}, {test: broker/stream TestReadEndsAtCorruption}, {test: broker/stream TestRetentionStopsAtCorruption}, {test: broker/store TestWritesOutlastACorruptTable}, {test: broker/commit TestCorruptionFailsOnlyItsCommit}]}
  ST-14: {proof: [{test: broker/store TestSpaceComesBackWhenIdle}, {test: broker/store/disk TestSpaceComesBackBesideAParkedCompaction}]}
  ST-15: {proof: [{test: broker/store TestAnotherProgramFillsTheDisk}, {test: broker/store TestStartOnAFullDisk}, {test: broker/store TestStartFreesOutdatedListsOfFiles}, {test: broker/store TestFileSystemWithoutASize}]}
  ST-16: {proof: [{test: broker/store TestSalvageOfAnyFile}, {test: broker/store TestSalvageLosesOnlyTheBadPart}, {test: broker/store TestSalvageOfLogs}, {test: broker/store TestSalvageRepeatsALogThatIsPartlyInTables}, {test: broker/store TestRepairOfAnyRows}, {test: broker/store TestRepairNamesWhatIsLost}]}
  ST-17: {proof: [{test: broker/store TestPowerCutDuringRecoveryFromAnotherFault}, {test: broker/store TestStartSyncsTheNamesThatAKilledStartHasLeft}, {test: broker/store TestPackWhoseSyncFailedIsReadFromTheDisk}, {test: broker/cluster TestNodeSurvivesASecondFaultDuringRecovery}]}
  ST-18: {proof: [{test: broker/store TestLogThatLostItsEndInAPowerCutIsRejected}, {test: broker/store TestWriteDoesNotWaitForTheSyncOfVersion}, {test: broker/store TestStartWarnsOfATornRecordOnly}, {test: broker/cluster TestNodeWhoseLogLostItsEndDoesNotStart}]}
  ST-19: {proof: [{test: broker/store TestCleanStopLeavesNothingOnlyInTheLog}, {test: broker/store TestStopOnAFullDiskKeepsTheLog}]}
  ST-20: {proof: [{test: broker/internal/e2e TestFamilyDeletesItsWayOutOfItsQuota}, {test: broker/internal/e2e TestOverwritesDoNotUseUpAQuota}, {test: broker/internal/e2e TestParkedWritesObeyTheQuota}, {test: broker/config TestStorageQuotas}]}
  ST-21: {proof: [{test: broker/internal/e2e TestFamilyWorksWhileAnotherFillsALimit}, {test: broker/internal/e2e TestLargestFamilyIsRejectedFirst}]}
  ST-30: {proof: [{test: broker/store TestRestoreChangesTheIdentity}]}
  ST-31: {proof: [{test: broker/store TestRestoreRaisesMessageIDs}, {test: broker/internal/e2e TestRestoreGivesNoLeaseTwoHolders}]}
  ST-40: {proof: [{test: broker/families TestFrozenFamilyTurnsItsClientsAwayUntilItIsThawed}, {test: broker/families TestNothingRunsInAFrozenFamily}, {test: broker/families TestFreezeWaitsUntilNoClientTrustsALease}, {test: broker/families TestAcknowledgedWritesOutlastFreezesUnderLoad}]}
  ST-41: {proof: [{test: broker/families TestFamilyWithoutRowsIsImportedAndThawed}, {test: broker/families TestImportWithoutRowsSurvivesAPowerCut}, {test: broker/families TestFrozenFamilyTurnsItsClientsAwayUntilItIsThawed}, {test: broker/families TestNewLeaderHasTheQueuesOfAnImportedFamily}]}
  ST-42: {proof: [{test: broker/families TestFamilyMovesBesideAnotherWithTheSameIDs}]}
  ST-43: {proof: [{test: broker/families TestImportIsWholeOrAbsentAfterAPowerCut}, {test: broker/families TestUnfinishedImportIsInNoBackup}, {test: internal/dev/e2e/clustertest TestFamilyMovesBetweenClustersUnderLoad}]}
  ST-44: {proof: [{test: broker/families TestBadImportChangesNothing}, {test: broker/families TestImportThatDoesNotFitChangesNothing}]}
  ST-45: {proof: [{test: broker/families TestFamilyMovesBesideAnotherWithTheSameIDs}, {test: broker/families TestOneFamilyIsRestoredFromAFullBackup}]}
  ST-46: {proof: [{test: broker/families TestFamilyMovesBesideAnotherWithTheSameIDs}, {test: broker/families TestSalvageFreezesAFamilyWithAnUnfinishedImport}]}
  ST-50: {proof: [{test: broker/domain TestNothingShowsAChangeBeforeItIsDurable}, {test: broker/domain TestPowerCutKeepsAcknowledgedCommandsWhole}, {test: broker/domain TestFailedWriteIsNeverAcknowledged}]}
  ST-51: {proof: [{test: broker/families TestRowsOfAMissingDomainOutlastABackupAndAMove}]}
  # stream-consumers.md
  S-90: {proof: [{scenario: stream/STREAM-CONSUMERS}, {scenario: stream/STREAM-CONSUMER-START}, {test: broker/consumer TestCreatingAgainChangesNothing}, {test: broker/consumer TestInvalidDefinitionsAreRejected}, {test: broker/consumer TestStartInTheFutureIsRejected}, {test: broker/consumer TestRepliesWaitForTheFsync}, {test: broker/consumer TestLimitsOfAFamily}, {test: broker/internal/e2e TestPermissionsOfStreamConsumers}, {test: broker/cluster TestStreamConsumerOutlastsAFailover}]}
  S-91: {proof: [{scenario: stream/STREAM-CONSUMERS}, {scenario: stream/STREAM-CONSUMER-START}, {test: broker/consumer TestStartAndSeek}, {test: broker/consumer TestUpdateAndDeleteLeaveTheJobs}, {test: broker/consumer TestChangeDuringAReadDiscardsThePage}, {test: broker/internal/e2e TestPermissionsOfStreamConsumers}]}
  S-92: {proof: [{scenario: stream/STREAM-CONSUMERS}, {test: broker/consumer TestEachRecordMakesOneJobAcrossPowerCuts}, {test: broker/consumer TestOnlySyncedRecordsMakeJobs}, {test: broker/consumer TestOrderOfEachStream}]}
  S-93: {proof: [{scenario: stream/STREAM-CONSUMERS}, {scenario: stream/STREAM-CONSUMER-START}, {test: broker/consumer TestHeadersOfAJob}, {test: broker/consumer TestLargestRecordsBecomeJobs}, {test: broker/consumer TestJobSharesTheFilesOfItsRecord}]}
  S-94: {proof: [{scenario: stream/STREAM-CONSUMERS}, {test: broker/consumer TestWindowCountsUnfinishedJobs}, {test: broker/consumer TestWindowCountsBytes}, {test: broker/consumer TestFullQueueStopsAConsumer}, {test: broker/consumer TestFullDiskStopsAConsumer}, {test: broker/consumer TestCorruptRecordStopsAConsumer}, {test: broker/consumer TestRemovedRecordsAreCounted}, {test: broker/consumer TestRemovedRecordsOfOtherRoutesAreNoCertainLoss}]}
  S-96: {proof: [{scenario: stream/STREAM-CONSUMER-WATCH}, {test: broker/consumer TestWatchEndsWhenTheDeletionIsDurable}, {test: broker/consumer TestWatchCreatesTheConsumerInOtherData}]}
  S-98: {proof: [{scenario: stream/STREAM-CONSUMER-PASSING}, {test: broker/consumer TestFailingStreamIsPassed}, {test: broker/consumer TestEachRecordMakesOneJobAcrossPowerCuts}, {test: broker/consumer TestPassedStreamsAreLimited}, {test: broker/consumer TestRemovedRecordsOfAPassedStreamAreCountedOnce}, {test: broker/consumer TestSeekKeepsPassedRecords}, {test: broker/consumer TestCorruptRecordStopsOnlyItsPassedStream}]}
  S-99: {proof: [{scenario: stream/STREAM-CONSUMER-PASSING}, {scenario: stream/STREAM-CONSUMER-SMALL-WINDOW}, {test: broker/consumer TestFullQuotaLeavesASmallWindow}, {test: broker/consumer TestFullQueueLeavesASmallWindow}, {test: broker/consumer TestDeadLettersFillTheSmallWindow}]}
  S-100: {proof: [{scenario: stream/STREAM-CONSUMER-TYPES}, {test: broker/consumer TestRollingDeployAddsTypes}, {test: broker/consumer TestRejectedTypesChangeNothing}, {test: broker/consumer TestWatchAddsTypesOnlyToOtherData}, {test: broker/internal/e2e TestPermissionsOfStreamConsumers}]}
  S-95: {proof: [{scenario: stream/STREAM-SDK-CONSUME}, {scenario: stream/STREAM-SDK-CONSUME-RECEIPT}]}
  S-97: {proof: [{scenario: stream/STREAM-SDK-CONSUME-WATCH}]}
  S-101: {proof: [{scenario: stream/STREAM-SDK-CONSUME-TYPES}]}
  # stream.md
  S-01: {proof: [{scenario: stream/STREAM-SCOPES}, {test: broker/stream TestSelectorsOfTheReference}, {test: broker/stream TestSelectorsThatAreRefused}]}
  S-02: {proof: [{scenario: stream/STREAM-DENIED}, {scenario: stream/STREAM-GLOBAL}, {scenario: stream/STREAM-NOTIFY}, {scenario: stream/STREAM-SCOPES}, {test: broker/stream TestAliases}, {test: broker/internal/e2e TestStreamPermissions}]}
  S-10: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestOneWriterForEachResource}, {test: broker/stream TestBoundsOfAppendSessions}, {test: broker/stream TestBoundsOfResources}]}
  S-11: {proof: [{scenario: stream/STREAM-APPEND}, {test: broker/stream TestExpectedOffset}]}
  S-12: {proof: [{scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestLargestRecord}]}
  S-13: {proof: [{scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestBoundsOfACommit}]}
  S-14: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-NOTIFY}, {scenario: stream/STREAM-SCOPES}, {scenario: storage/STORAGE-FULL}, {test: broker/stream TestCommitAssignsOffsets}, {test: broker/stream TestRefusedCommitLeavesItsSession}, {test: broker/stream TestNoResourceWithoutRecords}, {test: broker/stream TestModel}]}
  S-15: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestAppendSessionEnds}]}
  S-16: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-FILTER}, {test: broker/stream TestEmptyIsAbsent}]}
  S-17: {proof: [{scenario: stream/STREAM-RESTART}, {test: broker/stream TestSyncFollowsTheFlush}, {test: broker/stream TestModel}]}
  S-18: {proof: [{scenario: stream/STREAM-RESTART}, {scenario: stream/STREAM-SCOPES}, {test: broker/stream TestModel}, {test: broker/stream TestCheckFindsDamage}]}
  S-19: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-DENIED}, {scenario: stream/STREAM-PLAIN}, {scenario: storage/STORAGE-PIPELINE}, {test: broker/stream TestBeginWaitsForCommit}, {test: broker/internal/e2e TestStreamOfAnExistingClient}]}
  S-70: {proof: [{scenario: stream/STREAM-BATCH}, {test: broker/stream TestBatchIsCheckedAsAnAppendSession}, {test: broker/stream TestShareCountsItsEarlierParts}]}
  S-71: {proof: [{test: broker/stream TestAppendsToOneStreamShareAnFsync}]}
  S-72: {proof: [{scenario: stream/STREAM-BATCH}, {test: broker/stream TestWritersWaitInOrder}, {test: broker/stream TestLongQueueOfWritersFollowsARollback}]}
  S-76: {proof: [{scenario: stream/STREAM-DELETE}, {scenario: stream/STREAM-DENIED}, {test: broker/stream TestDeleteOfALargeStream}, {test: broker/stream TestDeleteTakesItsPlaceAmongAppends}]}
  S-77: {proof: [{scenario: stream/STREAM-DELETE}, {test: broker/stream TestEmptyStreamsYieldTheirSlots}, {test: broker/stream TestLookupOfATombstoneIsOvertaken}]}
  S-20: {proof: [{scenario: stream/STREAM-SCOPES}, {test: broker/stream TestPagesEnd}]}
  S-21: {proof: [{scenario: stream/STREAM-PAGES}, {test: broker/stream TestPagesEnd}, {test: broker/stream TestLimitAboveTheLargestPage}, {test: broker/stream TestPageAtTheLargestReply}, {test: broker/stream TestSliceEndsAPage}, {test: broker/stream TestLongFilteredRead}]}
  S-22: {proof: [{scenario: stream/STREAM-SCOPES}, {test: broker/stream TestCursor}, {test: broker/stream TestModel}]}
  S-23: {proof: [{scenario: stream/STREAM-PAGES}, {scenario: stream/STREAM-SCOPES}, {test: broker/stream TestCursor}, {test: broker/stream TestPagesOverWhatIsGone}]}
  S-24: {proof: [{scenario: stream/STREAM-GLOBAL}, {scenario: stream/STREAM-PAGES}, {scenario: stream/STREAM-SCOPES}, {test: broker/stream TestCursor}, {test: broker/stream TestRouteFilter}, {test: broker/stream TestModel}]}
  S-25: {proof: [{scenario: stream/STREAM-FILTER}, {test: broker/stream TestRecordFilters}, {test: broker/stream TestRouteFilter}]}
  S-26: {proof: [{scenario: stream/STREAM-GLOBAL}, {test: broker/stream TestContinuation}, {test: broker/stream TestWrongContinuation}]}
  S-27: {proof: [{scenario: stream/STREAM-SCOPES}, {test: broker/stream TestWrongContinuation}]}
  S-28: {proof: [{scenario: stream/STREAM-SCOPES}, {test: broker/stream TestCursor}]}
  S-29: {proof: [{scenario: stream/STREAM-RETENTION}, {test: broker/stream TestRetentionByAge}, {test: broker/stream TestRetentionAfterARestart}, {test: broker/stream TestRetentionWithAClockThatSteps}, {test: broker/stream TestBriefClockExcursionRemovesNothing}, {test: broker/stream TestFutureTimestampsDoNotStopRetention}]}
  S-30: {proof: [{scenario: stream/STREAM-PAGES}, {test: broker/stream TestCursor}]}
  S-31: {proof: [{scenario: stream/STREAM-FILTER}, {test: broker/stream TestBadFilters}, {test: broker/stream FuzzFilter}]}
  S-32: {proof: [{scenario: stream/STREAM-FILTER}, {scenario: stream/STREAM-PLAIN}, {test: broker/internal/e2e TestErrorFormsOfDurableDomains}]}
  S-33: {proof: [{scenario: stream/STREAM-NOTIFY}, {scenario: stream/STREAM-RESTART}, {scenario: storage/STORAGE-PIPELINE}, {test: broker/stream TestReadsWaitForTheFlush}, {test: broker/stream TestHintsFollowTheFlush}, {test: broker/stream TestModel}]}
  S-34: {proof: [{scenario: stream/STREAM-RETENTION}, {test: broker/stream TestRetentionByAge}, {test: broker/stream TestRetentionByBytes}, {test: broker/stream TestRetentionBudget}, {test: broker/stream TestRetentionFreesTheDisk}, {test: broker/config TestStreamRetention}, {test: broker/internal/e2e TestOperatingStreams}]}
  S-35: {proof: [{scenario: stream/STREAM-APPEND}, {test: broker/stream TestIngestMetadata}]}
  S-36: {proof: [{scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestBytesOfAllAppendSessions}]}
  S-73: {proof: [{scenario: stream/STREAM-FETCH}, {test: broker/stream TestFetchEndsAtItsLimits}, {test: broker/stream TestModelOfDeletion}]}
  S-74: {proof: [{scenario: stream/STREAM-FETCH}, {test: broker/stream TestFollowerGetsARecordOnceItIsDurable}, {test: broker/stream TestParkedFetchEnds}, {test: broker/stream TestFollowersAreWokenInSlices}]}
  S-75: {proof: [{scenario: stream/STREAM-DELETE}, {test: broker/stream TestFetchReportsRemovedRecords}, {test: broker/stream TestModelOfDeletion}]}
  S-78: {proof: [{scenario: stream/STREAM-FETCH}, {test: broker/stream TestLocate}]}
  S-79: {proof: [{scenario: stream/STREAM-FETCH}, {test: broker/stream TestFetchRejectsAPositionOfOtherData}]}
  S-80: {proof: [{scenario: stream/STREAM-HEADERS}, {test: broker/stream TestOlderReadersGetTheSameBytes}]}
  S-81: {proof: [{scenario: stream/STREAM-HEADERS}, {test: broker/stream TestHeadersAreCheckedAndCounted}]}
  S-82: {proof: [{scenario: stream/STREAM-SET-RETENTION}, {scenario: stream/STREAM-DENIED}, {test: broker/stream TestOperatorsRulesLimitOwnRetention}, {test: broker/stream TestOwnRetentionOutlastsRecordsCrashesAndBackups}]}
  S-83: {proof: [{test: broker/stream TestLargestRecordsKeepTheirTypes}, {test: broker/stream TestTypeThatFitsNoReplyIsMarked}, {test: broker/stream TestLentBodiesAreLimitedAndMakeRoom}]}
  S-40: {proof: [{scenario: stream/STREAM-APPEND}, {test: broker/stream TestLastAndMetadata}]}
  S-41: {proof: [{scenario: stream/STREAM-DENIED}, {scenario: stream/STREAM-SCOPES}, {test: broker/stream TestLastAndMetadata}, {test: broker/internal/e2e TestStreamPermissions}]}
  S-42: {proof: [{scenario: stream/STREAM-APPEND}, {scenario: stream/STREAM-BOUNDS}, {test: broker/stream TestLastAndMetadata}]}
  S-50: {proof: [{scenario: stream/STREAM-NOTIFY}, {test: broker/stream TestHintsAreMerged}, {test: broker/stream TestHintsFollowTheFlush}]}
  S-51: {proof: [{scenario: stream/STREAM-NOTIFY}, {test: broker/stream TestHintsAreMerged}, {test: broker/stream TestHintsAcrossARegistration}]}
  S-52: {proof: [{scenario: stream/STREAM-NOTIFY}, {test: broker/stream TestHintsAreMerged}]}
  S-53: {proof: [{scenario: stream/STREAM-NOTIFY}, {test: broker/internal/e2e TestStreamOfAnExistingClient}]}
  S-60: {proof: [{scenario: stream/STREAM-SDK-APPEND}, {scenario: stream/STREAM-SDK-ROLLBACK}, {scenario: stream/STREAM-SDK-SESSION}, {scenario: stream/STREAM-SDK-WAIT}, {scenario: stream/STREAM-SDK-WRITER}]}
  S-61: {proof: [{scenario: stream/STREAM-SDK-FILTER}, {scenario: stream/STREAM-SDK-PAGES}, {scenario: stream/STREAM-SDK-READ}]}
  S-62: {proof: [{scenario: stream/STREAM-SDK-FOLLOW}, {scenario: stream/STREAM-SDK-GAPS}, {test: sdk-templates/go/package/tests TestFollowersUnderCuts}]}
  S-63: {proof: [{scenario: stream/STREAM-SDK-START}]}
  S-64: {proof: [{scenario: stream/STREAM-SDK-REPLACED}]}
  S-65: {proof: [{scenario: stream/STREAM-SDK-REMOVED}]}
  S-66: {proof: [{scenario: stream/STREAM-SDK-HEADERS}]}
  S-67: {proof: [{test: sdk-templates/go/runtime/cursor TestTextIsParsedBack}, {scenario: stream/STREAM-SDK-CURSOR}, {scenario: stream/STREAM-SDK-REPLACED}]}
  # wire.md
  W-01: {proof: [{test: sdk-templates/go/runtime/codec TestRecordHeader}, {test: sdk-templates/go/runtime/codec TestCheckRecords}, {test: broker/session TestClosingRules}]}
  W-02: {proof: [{test: sdk-templates/go/runtime/codec TestRecordHeader}, {test: sdk-templates/go/runtime/codec TestRecordHeaderRefusesLongValues}, {test: broker/internal/e2e TestLargestMessage}]}
  W-03: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestBoundariesAreCheckedFirst}, {test: sdk-templates/go/runtime/codec TestCheckRecords}, {test: broker/transport TestCutMessageIsNoMessage}]}
  W-04: {proof: [{test: broker/session TestSeveralRecordsInOneMessage}]}
  W-05: {proof: [{test: broker/session TestEveryOtherTypeCloses}, {test: broker/session TestFeaturesNeedTheHello}, {scenario: client/WIRE-LATER-VERSIONS}]}
  W-06: {proof: [{test: broker/session TestMalformedValueOfEveryOperation}, {test: broker/session TestMalformedRequests}, {test: codegen/golang/wiretest TestCodesOfOperations}]}
  W-07: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestSessionMetadata}]}
  W-10: {proof: [{test: broker/internal/e2e TestTCPLengths}, {test: broker/transport TestTCPHooks}, {test: broker/internal/e2e TestLargestMessage}, {test: broker/session TestFirstMessageIsBounded}, {test: broker/transport TestSetMaxMessage}, {test: broker/internal/e2e TestSiegeOfTokens}, {test: broker/session TestLargestFirstMessage}]}
  W-11: {proof: [{test: broker/session TestMessagesAreWrittenWhole}, {test: broker/transport TestSocketOptions}]}
  W-12: {proof: [{test: broker/session TestSeveralRecordsInOneMessage}, {test: broker/session FuzzRecords}]}
  W-13: {proof: [{test: broker/session TestLargestReply}, {test: broker/lease TestListLargestItemsFitIntoReplies}]}
  W-14: {proof: [{test: sdk-templates/go/package/tests TestLargeMessages}, {scenario: client/WIRE-FRAME-MAX}]}
  W-15: {proof: [{test: broker/transport/quic TestKeysAndTokensAreThoseOfTLS}, {test: broker/transport/quic TestNoSessionIsResumed}, {test: broker/transport/quic TestCertificateIsReloaded}, {test: conformance/cmd/fitz-conformance TestSuiteOverQUIC}]}
  W-16: {proof: [{test: broker/transport/quic TestOnlyAnExplicitCloseProvesThatThePeerHasGone}, {test: broker/transport/quic TestSilentLossKeepsLeasesAndACloseFreesThem}, {test: broker/transport/quic TestShutdownTellsClientsAndFreesThePort}]}
  W-17: {proof: [{test: broker/transport/quic TestHandshakesAreLimited}, {test: broker/transport/quic TestConnectionsAndStreamsCountAsConnections}, {test: broker/transport/quic TestStreamsAreLimited}, {test: broker/transport/quic TestConnectionWithoutAStreamIsClosed}, {test: broker/transport/quic TestStalledStreamsHoldUpNoOther}]}
  W-18: {proof: [{test: internal/dev/e2e/quictest TestLeaseIsKeptWhileTheSourcePortChanges}, {test: internal/dev/e2e/quictest TestSessionContinuesOnANarrowerPath}]}
  W-19: {proof: [{test: broker/transport/quic TestBlockedUDPIsOneClearErrorAndTheNextAddressIsTried}, {test: sdk-templates/go/fitz TestQUICAddresses}]}
  W-20: {proof: [{test: broker/internal/e2e TestUpgrades}, {test: broker/internal/e2e TestUpgradeAtAnyPath}]}
  W-21: {proof: [{test: broker/internal/e2e TestUpgrades}]}
  W-22: {proof: [{test: broker/session TestWebSocketViolations}]}
  W-23: {proof: [{test: broker/session TestWebSocketViolations}, {test: broker/session TestWebSocketFragments}, {test: broker/session TestPongsPauseReading}, {test: broker/transport TestHeadsAreJudgedAlone}, {test: broker/transport FuzzWebSocketReader}]}
  W-24: {proof: [{test: broker/internal/e2e TestUpgrades}, {test: broker/internal/e2e TestOriginIsOne}, {test: broker/transport TestNormalizeOrigin}]}
  W-49: {proof: [{test: internal/namedpipe TestOnlyTheOwnerMayCreateInstances}, {test: internal/namedpipe TestBacklogIsLimitedAndFreedByAccept}, {test: internal/namedpipe TestWriteResumesAfterADeadlineAndOutlastsCloseWrite}, {test: broker/config TestPipeIsPrivateUnlessOthersAreAllowed}]}
  W-25: {proof: [{scenario: client/CLIENT-ADDRESSES}, {test: sdk-templates/go/fitz TestAddressVectors}, {test: sdk-templates/go/fitz TestAddressLists}, {test: sdk-templates/go/fitz TestBadAddressesNameTheirCause}]}
  W-26: {proof: [{scenario: client/CLIENT-ADDRESSES}, {test: sdk-templates/go/fitz TestOrderOfTargets}, {test: sdk-templates/go/package/tests TestLateHelloOfAnEarlierNodeWins}, {test: sdk-templates/go/package/tests TestRejectedTokenEndsTheAttempt}, {test: sdk-templates/go/package/tests TestAtMostSixteenNodesAreTriedAtOnce}]}
  W-27: {proof: [{scenario: client/CLIENT-FAILOVERS}, {test: sdk-templates/go/package/tests TestBackoffStartsOverAfterAFailoverButNotInACrashLoop}]}
  W-28: {proof: [{test: sdk-templates/go/package/tests TestUnixSocket}, {test: sdk-templates/go/fitz TestBadAddressesNameTheirCause}, {test: fitztest TestBrokerProcess}]}
  W-29: {proof: [{scenario: auth/TLS-PINNED}, {test: sdk-templates/go/package/tests TestPinnedKeyReplacesTheCA}]}
  W-48: {proof: [{test: sdk-templates/go/fitz TestAddressVectors}, {test: sdk-templates/go/package/tests TestPipeAddressIsInvalidOffWindows}, {test: internal/namedpipe TestNameCannotReachAFileOrAnotherHost}]}
  W-30: {proof: [{test: broker/session TestConnectTimeout}, {test: broker/session TestTricklingMessageIsClosed}, {test: broker/session TestPausedTimeDoesNotCountForAMessage}, {test: broker/internal/e2e TestTLSHandshakeThatNeverEnds}, {test: broker/session TestPingInParts}, {test: broker/internal/e2e TestSiege}]}
  W-31: {proof: [{scenario: auth/W-31-CONNECT-REQUIRED}, {test: broker/session TestAnyRequestMayComeFirst}, {test: broker/session TestConnectIsFirst}, {scenario: session/W-31-FIRST-MESSAGE}, {scenario: client/WIRE-HELLO}]}
  W-32: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestSecondConnectOnATokenListener}]}
  W-33: {proof: [{test: broker/session TestHelloModes}, {test: broker/session TestFeaturesNeedTheHello}, {test: broker/session TestFirstMessageNegotiates}]}
  W-34: {proof: [{test: broker/session TestRefusedConnectClosesAtOnce}, {test: broker/session TestRefusedTokens}, {scenario: auth/A-07-REASONS}, {test: broker/session TestRefusalOfAFirstMessage}, {test: broker/internal/e2e TestKilledBrokerRefusesNobody}]}
  W-35: {proof: [{test: broker/lease TestCloseSession}, {test: broker/lease TestRegistrationsEndWithTheSession}, {test: broker/lease TestCursorOfAClosedSession}]}
  W-36: {proof: [{test: broker/session TestRequestsBehindTheEndAreDiscarded}, {test: broker/lease TestCloseSession}]}
  W-37: {proof: [{test: broker/internal/e2e TestRestartIsQuickWithAClientThatHasNotNegotiated}, {test: broker/internal/e2e TestDrainWaitsForUnfinishedWorkAndClearsHorizonsMeanwhile}, {test: broker/session TestDrain}, {test: broker/internal/e2e TestShutdown}, {test: broker/cmd/fitzd TestSignals}, {test: broker/session TestDrainForReplacement}, {test: broker/internal/e2e TestDrainLosesNothing}, {test: broker/cmd/fitzd TestReplacementSignal}, {test: broker/session TestFirstMessageDuringADrain}]}
  W-38: {proof: [{test: broker/internal/e2e TestFleetComesBack}, {test: broker/internal/e2e TestSilentPeersGiveWayToOthers}, {test: broker/internal/e2e TestUnreadConnectionsAreReset}, {test: broker/transport TestNothingIsAcceptedAtTheBound}, {test: broker/internal/e2e TestConnectionsMax}, {test: broker/internal/e2e TestPreauthLimits}, {test: broker/internal/e2e TestTLSHandshakesGiveWay}, {test: broker/internal/e2e TestSiegeOfEveryKind}]}
  W-39: {proof: [{scenario: auth/W-39-EXPIRED-LATER}, {test: broker/session TestClauseW39}]}
  W-40: {proof: [{test: broker/internal/e2e TestPipelinedRequestsKeepTheirOrder}, {test: broker/internal/e2e TestRequestsBehindAWaitingOne}, {test: broker/kv TestBeginWaitsForTheCommit}]}
  W-41: {proof: [{test: broker/internal/e2e TestPipelinedRequestsKeepTheirOrder}, {test: broker/session TestHeldReplyKeepsItsPlace}]}
  W-42: {proof: [{test: broker/session TestUnlabelledWaiting}, {test: broker/lease TestWaitersAreServedInOrder}]}
  W-43: {proof: [{test: broker/queue TestUnlabelledWaitsBehindParked}, {scenario: queue/QUEUE-UNLABELLED}]}
  W-44: {proof: [{test: sdk-templates/go/package/tests TestNoCrosstalk}, {scenario: client/WIRE-REPLIES-MIXED}]}
  W-45: {proof: [{test: broker/lease TestOrderOfFrames}, {test: broker/lease TestAcquireAppliesWhatIsDueFirst}, {test: broker/lease TestSlicedFanout}]}
  W-46: {proof: [{test: broker/lease TestSubscribeReplyComesFirst}]}
  W-47: {proof: [{scenario: storage/STORAGE-PIPELINE}, {test: broker/session TestHeldReplyKeepsItsPlace}, {test: broker/session TestRepliesInLineAreCharged}, {test: broker/cmd/fitzd TestSlowFlush}]}
  W-50: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestFeaturesNeedTheHello}]}
  W-51: {proof: [{test: broker/session TestRefusalsBeforeTheDomainAreLabelled}, {test: broker/session TestLabelsInFlight}, {test: broker/lease TestDeferredRepliesPerLabel}]}
  W-52: {proof: [{test: broker/session TestLabelsOnControlRecordsAreDropped}, {test: broker/session TestLabelOnControlRecord}]}
  W-53: {proof: [{scenario: notice/NOTICE-REFUSED}, {scenario: notice/NOTICES-PLAIN}]}
  W-54: {proof: [{test: broker/session TestLabelsInFlight}, {test: broker/session TestLabelsOnControlRecordsAreDropped}]}
  W-55: {proof: [{test: broker/session TestLabelsInFlight}]}
  W-56: {proof: [{test: broker/session TestTooManyLabels}, {test: broker/lease TestUndeliverableQueuedAndSubscribe}]}
  W-57: {proof: [{test: sdk-templates/go/package/tests TestNoCrosstalk}, {test: sdk-templates/go/package/tests TestAway}, {test: sdk-templates/go/package/tests TestStatusMissed}, {scenario: client/WIRE-IN-FLIGHT}, {scenario: queue/QUEUE-SDK-CROWDED}, {scenario: kv/KV-SDK-LINE}]}
  W-58: {proof: [{test: sdk-templates/go/package/tests TestNoCrosstalk}, {scenario: client/WIRE-REPLIES-MIXED}, {scenario: client/WIRE-GIVEN-UP}, {scenario: client/WIRE-GIVEN-UP-SLOTS}, {test: sdk-templates/go/package/tests TestHostileBroker}]}
  W-59: {proof: [{scenario: kv/KV-WAITING}]}
  W-60: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestClientHelloTakesEffectBehindIt}, {test: broker/session TestFirstMessageNegotiates}, {test: broker/session TestHelloElsewhereIsNoFirstMessage}]}
  W-61: {proof: [{test: broker/session TestClientHelloForms}, {test: broker/session TestClientHelloWithoutLifecycle}, {test: broker/session TestFirstMessageWithoutLifecycle}]}
  W-62: {proof: [{test: broker/session TestClosingRules}, {test: broker/session TestFeaturesNeedTheHello}, {test: broker/session TestNoSubEndedWithoutNegotiation}]}
  W-63: {proof: [{test: broker/session TestErrorsAreCoded}]}
  W-64: {proof: [{test: broker/session TestClientHelloForms}]}
  W-65: {proof: [{test: broker/session TestPing}, {scenario: client/WIRE-PING}, {scenario: client/WIRE-HEARTBEAT}]}
  W-66: {proof: [{test: broker/session TestIdleTimeout}, {test: broker/session TestPausedTimeDoesNotCount}, {scenario: client/WIRE-HEARTBEAT}, {scenario: session/W-66-NO-HEARTBEAT}, {test: broker/config TestPrecedence}, {test: broker/config TestMistakes}, {test: sdk-templates/go/package/tests TestLostBeforeTheBrokerIsTiredOfWaiting}]}
  W-67: {proof: [{test: broker/session TestDrain}, {test: broker/internal/e2e TestShutdown}, {scenario: client/WIRE-GOAWAY}, {test: sdk-templates/go/package/tests TestGoaway}, {scenario: queue/QUEUE-SDK-LEAVING-RENEWALS}, {scenario: client/CLIENT-IN-FLIGHT}]}
  W-68: {proof: [{test: broker/lease TestSlowConsumer}, {test: broker/session TestNotifyBudget}, {test: broker/lease TestLostNotificationsEndRegistrations}]}
  W-70: {proof: [{test: broker/lease TestCancelOneOfSeveral}]}
  W-71: {proof: [{test: broker/lease TestCancelTheLast}, {test: broker/internal/e2e TestCancelWaitingAcquire}]}
  W-72: {proof: [{scenario: queue/QUEUE-PARKED}]}
  W-73: {proof: [{test: broker/session TestCancelCompleted}, {test: broker/session TestCancelLosesAgainstGrant}, {test: broker/session TestCancelOfAHeldRequest}]}
  W-74: {proof: [{test: broker/session TestCancelCompleted}]}
  W-75: {proof: [{test: broker/session TestCancelCompleted}]}
  W-76: {proof: [{test: broker/lease TestCancelComesAfterWhatIsDue}, {test: broker/lease TestCancelTheLast}, {test: broker/session TestCancelLosesAgainstGrant}]}
  W-77: {proof: [{test: broker/session TestCancelWaiting}, {test: broker/lease TestCancelOneOfSeveral}]}
  W-78: {proof: [{test: broker/session TestCancelLosesAgainstGrant}, {test: broker/lease TestCancelComesAfterWhatIsDue}]}
  W-79: {proof: [{test: broker/session TestCancelMemoryIsARing}, {test: broker/session TestCancelCompleted}, {test: broker/session TestLabelsOnControlRecordsAreDropped}, {test: broker/session TestCancelOfAHeldRequest}, {test: broker/session TestHeldRequestsPauseReading}]}
  W-80: {proof: [{test: broker/session TestDeferredRepliesHaveNoBudget}, {test: broker/session TestLateRepliesHaveNoBudget}]}
  W-81: {proof: [{test: broker/session TestReadPause}, {test: broker/session TestReadPauseBytes}, {test: broker/session TestInboundTotal}, {test: broker/session TestReceiveBufferIsGivenBack}, {test: broker/internal/e2e TestSiege}, {test: broker/internal/e2e TestWaitingRequestsDoNotCutTheirClient}, {test: broker/session TestHeldRequestsPauseReading}, {test: broker/cmd/fitzd TestClientStopsReadingAScan}]}
  W-82: {proof: [{test: broker/session TestWriteTimeout}, {test: broker/session TestSlowReaderIsNotCut}, {test: broker/session TestOutboundTotal}, {test: broker/session TestPushesGoBeforeSessions}, {scenario: session/W-82-REGISTRATIONS}, {test: broker/transport TestWritesOverTLSGoOnAfterDeadlines}]}
  W-83: {proof: [{test: broker/lease TestSlowConsumer}, {test: broker/session TestNotifyBudget}, {scenario: subscription/SUB-OVERFLOW}]}
  W-84: {proof: [{test: broker/session TestSlowSessionStillReads}, {test: broker/internal/e2e TestSiege}, {test: broker/session TestResume}, {test: broker/internal/e2e TestSlowReadHoldsUpNobody}]}
  W-85: {proof: [{test: broker/session TestRenewalsAndHeartbeatsOvertakeBulkReplies}, {test: broker/session TestNothingOvertakesWithoutTheCapability}, {scenario: session/W-85-URGENT}, {scenario: session/BULK-READS}]}
  W-86: {proof: [{test: broker/session TestReadingAheadIsLimited}, {test: broker/session TestPostponedRequestsExecuteBeforeAClose}, {scenario: session/W-85-URGENT}, {scenario: session/BULK-READS}]}
  W-90: {proof: [{test: broker/lease TestRegistrationsEndWithTheSession}, {scenario: subscription/SUB-SESSION}]}
  W-91: {proof: [{test: broker/lease TestUnsubscribe}, {test: broker/lease TestRegistrationCaps}, {scenario: subscription/SUB-IDENTITY}]}
  W-92: {proof: [{test: broker/lease TestRegistrationCaps}, {test: broker/lease TestRegistrationBounds}, {test: broker/lease TestSlowConsumer}, {scenario: subscription/SUB-UNSUBSCRIBE}]}
  W-93: {proof: [{test: broker/lease TestRegistrationCaps}, {test: broker/lease TestRegistrationBounds}, {test: codegen/golang/wiretest TestTexts}, {scenario: subscription/SUB-CAPS}]}
  W-94: {proof: [{test: broker/lease TestOverlappingRegistrations}, {test: broker/lease TestEveryCauseNotifies}, {scenario: subscription/SUB-OVERLAP}]}
  W-95: {proof: [{test: broker/lease TestUnsubscribe}, {test: broker/lease TestSlicedFanout}, {scenario: subscription/SUB-UNSUBSCRIBE}, {test: sdk-templates/go/package/tests TestSharedRegistrations}]}
  W-96: {proof: [{test: broker/lease TestProbesPerChange}, {test: broker/lease TestFanoutSliceBound}, {scenario: subscription/SUB-FANOUT}]}
  W-97: {proof: [{test: broker/lease TestSubscribeReplyComesFirst}, {test: broker/lease TestSlowConsumer}, {scenario: subscription/SUB-SESSION}]}
  # fixtures/acceptance.md
  AC-P01: {proof: [{test: broker/lease TestOneGrammar}, {test: sdk-templates/go/runtime/pattern TestCanonicalMasks}, {test: sdk-templates/go/runtime/pattern TestMatches}, {scenario: subscription/SUB-SELECTORS}]}
  AC-P02: {proof: [{test: broker/lease TestOneGrammar}, {test: sdk-templates/go/runtime/pattern TestInvalidRoutes}, {test: broker/lease TestAcquireChecksBeforeTheDomain}, {scenario: lease/LEASE-ROUTES}]}
  AC-P03: {proof: [{test: broker/lease TestOneGrammar}, {scenario: lease/LEASE-ROUTES}]}
  AC-P04: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}, {test: sdk-templates/go/runtime/pattern TestEveryPatternOfDepth3}, {test: broker/auth TestClauseA37}]}
  AC-P05: {proof: [{test: broker/lease TestIdentityOfALease}, {test: broker/lease TestRegistrationsEndWithTheSession}, {test: broker/lease TestCursorMisuseTable}, {test: broker/internal/e2e TestFamiliesNeverMeet}]}
  AC-P06: {proof: [{test: broker/lease TestListShapes}, {test: sdk-templates/go/runtime/pattern TestContainments}, {test: internal/dev/doctest TestDisclosure}, {test: broker/internal/e2e TestCrossRealmGrant}]}
  AC-I01: {proof: [{test: broker/lease TestListPoint}, {test: broker/lease TestListShapes}, {scenario: listing/LIST-SELECTORS}]}
  AC-I02: {proof: [{test: broker/lease TestNothingTreatsAnExpiredLeaseAsHeld}, {test: broker/lease TestListDeadlineFilterAndLateFields}, {test: broker/lease TestWaitersAreInvisible}, {scenario: listing/LIST-HELD}]}
  AC-I03: {proof: [{test: broker/lease TestListOnlyHeld}, {scenario: listing/LIST-HELD}]}
  AC-I04: {proof: [{test: broker/lease TestAcquireTable}, {test: broker/lease TestLogicalOwnerOnly}, {test: broker/session TestIncarnation}, {scenario: listing/LIST-ITEM}]}
  AC-I05: {proof: [{test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {test: broker/internal/e2e TestSessionEndsWithEverything}, {test: broker/session TestIncarnation}, {scenario: lease/LEASE-INCARNATION}]}
  AC-I06: {proof: [{test: broker/lease TestObservationChangesNothing}, {test: codegen/golang/wiretest TestVectors}, {scenario: listing/LIST-ITEM}]}
  AC-I07: {proof: [{test: broker/lease TestPagingUnderChurn}, {test: broker/lease TestListShapes}, {test: broker/lease TestListEmptyPageWithNext}, {scenario: listing/LIST-SNAPSHOT}]}
  AC-I08: {proof: [{test: broker/lease TestCursorForm}, {test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestEveryPageIsAuthorized}, {scenario: listing/LC-05}]}
  AC-I09: {proof: [{test: broker/lease TestStop}, {test: broker/lease TestMailboxBounds}, {scenario: listing/LIST-REFUSES}]}
  AC-S01: {proof: [{test: broker/lease TestEveryCauseNotifies}, {test: broker/lease TestOverlappingRegistrations}, {scenario: lease/LEASE-NOTIFY}]}
  AC-S02: {proof: [{test: broker/lease TestEveryCauseNotifies}, {test: broker/lease TestCloseSession}, {test: broker/lease TestUndeliverableGrantToWaiters}, {scenario: lease/LEASE-CLOSE}]}
  AC-S03: {proof: [{test: broker/lease TestNoNotifyWithoutChange}, {test: broker/lease TestWaitersAreInvisible}, {scenario: lease/LEASE-NOTIFY-NONE}]}
  AC-S04: {proof: [{test: broker/lease TestRenewReplacesTheDeadline}, {test: broker/lease TestListDeadlineFilterAndLateFields}, {scenario: lease/LEASE-RENEW}]}
  AC-S05: {proof: [{test: broker/lease TestUnsubscribe}, {test: broker/lease TestOverlappingRegistrations}, {test: broker/lease TestRegistrationCaps}, {scenario: subscription/SUB-IDENTITY}]}
  AC-S06: {proof: [{test: broker/lease TestRegistrationCaps}, {scenario: subscription/SUB-CAPS}]}
  AC-S07: {proof: [{test: broker/lease TestUnsubscribe}, {test: broker/lease TestRegistrationsEndWithTheSession}, {scenario: subscription/SUB-UNSUBSCRIBE}]}
  AC-S08: {proof: [{test: broker/subscription TestProbesDoNotGrowWithRegistrations}, {test: broker/lease TestProbesPerChange}, {test: broker/lease TestSlicedFanout}, {scenario: subscription/SUB-FANOUT}]}
  AC-B01: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-003}, {scenario: observer/OBS-004}, {scenario: observer/OBS-005}, {scenario: observer/OBS-006}]}
  AC-B02: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {scenario: observer/OBS-002}, {scenario: observer/OBS-079}]}
  AC-B03: {proof: [{test: internal/dev/languages TestTable}, {test: internal/dev/languages TestChoose}, {test: conformance TestConformance}]}
  AC-B04: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {test: broker/lease TestObservationChangesNothing}]}
  AC-B05: {proof: [{test: sdk-templates/go/fitz TestObserverModel}, {test: fitztest TestObserverSchedules}, {scenario: observer/OBS-040}, {scenario: observer/OBS-041}, {scenario: observer/OBS-042}]}
  AC-B06: {proof: [{test: internal/dev/doctest TestGuideNumbers}, {scenario: observer/OBS-031}, {scenario: observer/OBS-032}, {scenario: observer/OBS-053}]}
  AC-B07: {proof: [{test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {test: broker/lease TestIdentityOfALease}, {scenario: lease/LEASE-TWO-BROKERS}]}
  AC-B08: {proof: [{test: fitztest TestInventoryIsData}, {test: broker/lease TestObservationChangesNothing}, {test: broker/lease TestRenewReleaseQueryTable}, {scenario: lease/LEASE-OWNER}]}
  AC-B09: {proof: [{test: broker/internal/e2e TestRestartIsAnEmptyUniverse}, {scenario: lease/LEASE-RESTART}]}
  AC-X01: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}, {test: broker/lease TestCursorMisuseTable}, {test: broker/lease TestLeaseAndWaiterBounds}]}
  AC-X02: {proof: [{test: conformance TestConformance}]}
  AC-X03: {proof: [{test: broker/lease TestListShapes}, {test: broker/lease TestListExaminedBound}, {test: broker/lease TestMillionLeasesAreListedUnderRenewals}, {test: broker/subscription TestProbesDoNotGrowWithRegistrations}]}
  AC-X04: {proof: [{test: internal/dev/languages TestTable}, {test: internal/dev/languages TestChoose}, {test: conformance TestConformance}]}
  AC-X05: {proof: [{test: internal/dev/doctest TestLaws}, {test: internal/dev/doctest TestImports}, {test: internal/dev/doctest TestClientRequirements}, {test: internal/dev/doctest TestGoBlocks}, {test: internal/dev/doctest TestBrokerWithoutList}]}
  # fixtures/observer.md
  OBS-001: {proof: [{scenario: observer/OBS-001}]}
  OBS-002: {proof: [{scenario: observer/OBS-002}]}
  OBS-003: {proof: [{scenario: observer/OBS-003}]}
  OBS-004: {proof: [{scenario: observer/OBS-004}]}
  OBS-005: {proof: [{scenario: observer/OBS-005}]}
  OBS-006: {proof: [{scenario: observer/OBS-006}]}
  OBS-007: {proof: [{scenario: observer/OBS-007}]}
  OBS-008: {proof: [{scenario: observer/OBS-008}]}
  OBS-009: {proof: [{scenario: observer/OBS-009}]}
  OBS-011: {proof: [{scenario: observer/OBS-011}]}
  OBS-014: {proof: [{scenario: observer/OBS-014}]}
  OBS-015: {proof: [{scenario: observer/OBS-015}]}
  OBS-016: {proof: [{scenario: observer/OBS-016}]}
  OBS-020: {proof: [{scenario: observer/OBS-020}]}
  OBS-021: {proof: [{scenario: observer/OBS-021}]}
  OBS-022: {proof: [{scenario: observer/OBS-022}]}
  OBS-023: {proof: [{scenario: observer/OBS-023}]}
  OBS-024: {proof: [{scenario: observer/OBS-024}]}
  OBS-025: {proof: [{scenario: observer/OBS-025}]}
  OBS-028: {proof: [{scenario: observer/OBS-028}]}
  OBS-030: {proof: [{scenario: observer/OBS-030}]}
  OBS-031: {proof: [{scenario: observer/OBS-031}]}
  OBS-032: {proof: [{scenario: observer/OBS-032}]}
  OBS-040: {proof: [{scenario: observer/OBS-040}]}
  OBS-041: {proof: [{scenario: observer/OBS-041}]}
  OBS-042: {proof: [{scenario: observer/OBS-042}]}
  OBS-043: {proof: [{scenario: observer/OBS-043}]}
  OBS-044: {proof: [{scenario: observer/OBS-044}]}
  OBS-045: {proof: [{scenario: observer/OBS-045}]}
  OBS-046: {proof: [{scenario: observer/OBS-046}]}
  OBS-047: {proof: [{scenario: observer/OBS-047}]}
  OBS-048: {proof: [{scenario: observer/OBS-048}]}
  OBS-049: {proof: [{scenario: observer/OBS-049}]}
  OBS-051: {proof: [{scenario: observer/OBS-051}]}
  OBS-052: {proof: [{scenario: observer/OBS-052}]}
  OBS-053: {proof: [{scenario: observer/OBS-053}]}
  OBS-060: {proof: [{scenario: observer/OBS-060}]}
  OBS-063: {proof: [{scenario: observer/OBS-063}]}
  OBS-066: {proof: [{scenario: observer/OBS-066}]}
  OBS-070: {proof: [{scenario: observer/OBS-070}]}
  OBS-071: {proof: [{scenario: observer/OBS-071}]}
  OBS-072: {proof: [{scenario: observer/OBS-072}]}
  OBS-073: {proof: [{scenario: observer/OBS-073}]}
  OBS-074: {proof: [{scenario: observer/OBS-074}]}
  OBS-075: {proof: [{scenario: observer/OBS-075}]}
  OBS-076: {proof: [{scenario: observer/OBS-076}]}
  OBS-077: {proof: [{scenario: observer/OBS-077}]}
  OBS-078: {proof: [{scenario: observer/OBS-078}]}
  OBS-079: {proof: [{scenario: observer/OBS-079}]}
  OBS-080: {proof: [{scenario: observer/OBS-080}, {scenario: auth/OBS-080-TOKEN}]}
  OBS-081: {proof: [{scenario: observer/OBS-081}]}
  OBS-082: {proof: [{scenario: observer/OBS-082}]}
  OBS-090: {proof: [{scenario: observer/OBS-090}]}
  OBS-091: {proof: [{scenario: auth/OBS-091}]}
  OBS-092: {proof: [{scenario: auth/OBS-092}]}
  OBS-093: {proof: [{scenario: observer/OBS-093}]}
  OBS-094: {proof: [{scenario: observer/OBS-094}]}
  OBS-095: {proof: [{scenario: observer/OBS-095}]}
  # fixtures/routes.md
  C3-01: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-02: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-03: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-04: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-05: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-06: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-07: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-08: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-09: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-10: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-11: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-12: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-13: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-14: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-15: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-16: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-17: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-18: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-19: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-20: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-21: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-22: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-23: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-24: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-25: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-26: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-27: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-28: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-29: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-30: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-31: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-32: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-33: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-34: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  C3-35: {proof: [{test: sdk-templates/go/runtime/pattern TestCanonicalMasks}]}
  RV-01: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-02: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-03: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-04: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-05: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-06: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-07: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-08: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-09: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-10: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-11: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-12: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-13: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-14: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-15: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-16: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-17: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-18: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-19: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-20: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-21: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-22: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-23: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-24: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-25: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-26: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-27: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-28: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-29: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-30: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-31: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-32: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-33: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-34: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-35: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-36: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-37: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-38: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-39: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-40: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-41: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-42: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-43: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RV-44: {proof: [{test: sdk-templates/go/runtime/pattern TestValidRoutes}]}
  RI-01: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-02: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-03: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-04: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-05: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-06: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-07: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-08: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-09: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-10: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-11: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-12: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-13: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-14: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-15: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-16: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-17: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-18: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-19: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-20: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-21: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-22: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-23: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-24: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-25: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-26: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-27: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-28: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-29: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-30: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-31: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-32: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-33: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-34: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-35: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-36: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-37: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-38: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-39: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-40: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-41: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-42: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-43: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-44: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RI-45: {proof: [{test: sdk-templates/go/runtime/pattern TestInvalidRoutes}]}
  RC-01: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-02: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-03: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-04: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-05: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-06: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-07: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-08: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-09: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-10: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-11: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-12: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-13: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-14: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-15: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-16: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-17: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-18: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-19: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-20: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-21: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-22: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-23: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-24: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-25: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-26: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-27: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-28: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-29: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-30: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-31: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-32: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-33: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-34: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-35: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-36: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-37: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-38: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RC-39: {proof: [{test: sdk-templates/go/runtime/pattern TestContainments}]}
  RM-01: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-02: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-03: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-04: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-05: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-06: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-07: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}, {test: broker/subscription TestMatchYieldsEachRegistrationOnceInOrder}]}
  RM-08: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-09: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-10: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-11: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-12: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-13: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-14: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  RM-15: {proof: [{test: sdk-templates/go/runtime/pattern TestMatches}]}
  # fixtures/vectors.md
  V-01: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestTCPMessageVectors}]}
  V-02: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-03: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestWireVectors}]}
  V-04: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestWireVectors}]}
  V-05: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestWireVectors}]}
  V-06: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-07: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/session TestNotifyBudget}]}
  V-08: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestWireVectors}]}
  V-09: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestTCPMessageVectors}]}
  V-10: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestTCPMessageVectors}]}
  V-11: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-12: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-13: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-14: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestWireVectors}]}
  V-15: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  V-16: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-01: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-02: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-03: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-04: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-05: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-06: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-07: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-08: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-09: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-10: {proof: [{test: codegen/golang/wiretest TestVectors}, {test: broker/internal/e2e TestLeaseVectors}]}
  LV-11: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-12: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-13: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-14: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-15: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-16: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-17: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-18: {proof: [{test: codegen/golang/wiretest TestVectors}]}
  LV-19: {proof: [{test: codegen/golang/wiretest TestVectors}]}
